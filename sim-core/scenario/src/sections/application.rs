//! `workload.application` and `rollups.demand.application`: the keys, and how they are resolved and written back.

mod linking;

use crate::error::ScenarioError;
use crate::library::{Artifact, Broadcast, StateDump, artifact_beside};
use crate::resolve::Context;
use crate::warnings::if_minor;
use alloy_dyn_abi::DynSolType;
use alloy_json_abi::{Function, JsonAbi};
use alloy_primitives::Address;
use linking::Linker;
use schemars::JsonSchema;
use serde::{Deserialize, de};
use sim_model::keys::group::{GroupBuilder, flag, quantity, text};
use sim_model::keys::tree::Node;
use sim_model::keys::units::GasAmount;
use sim_model::keys::{Keys, Settings, SpecOf, thousands};
use sim_model::workload::application::cheats::{ADDRESS as VM_ADDRESS, CHEATS, VM};
use sim_model::workload::application::{
    ApplicationPlan, CallPlan, CodePlan, ContractPlan, KEYWORDS, NUMBER_MAX, RECEIVE, SetupBroadcastPlan,
    Site,
};
use sim_model::workload::params::UsersPlan;
use std::collections::BTreeMap;

/// The maximum number of an application's users, and of entries in each of its lists.
const ACCOUNTS_MAX: u64 = 1_000_000;
const ENTRIES_MAX: usize = 1_000;

/// The scenario's own contracts, and the calls that users make to them.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct ApplicationSpec {
    /// The contracts, which `deployer` deploys in this order. One that needs a name from the set-up, or has a step there, comes later.
    pub contracts: Vec<ContractSpec>,
    /// Calls, deployments and broadcasts before the first block, in order. A call that mentions `user` or `index` is made once for every user.
    pub setup: Vec<SetupSpec>,
    /// The calls that users send.
    pub calls: Vec<CallSpec>,
    #[key(flatten)]
    environment: SpecOf<ApplicationPlan>,
}

/// A contract.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct ContractSpec {
    /// Its name in calls, arguments and reports.
    #[key(required)]
    pub name: String,
    /// A JSON artifact of Foundry or Hardhat, or a Stylus module (`.wasm`). With `at`, it is optional and supplies the ABI.
    pub artifact: Option<String>,
    /// Its address, or a name that the set-up defines, if it is not to be deployed.
    pub at: Option<String>,
    /// The constructor's arguments.
    pub args: Vec<ArgumentSpec>,
    /// Ether sent to the constructor, such as "1 ether". Default: 0.
    pub value: Option<ArgumentSpec>,
    /// The library that it is, such as "src/Fees.sol:Fees". Default: what its artifact, that file's path or its name says.
    pub library: Option<String>,
}

/// A step before the first block: a call with `to` and `call`, a `deploy`, or a `broadcast`. It costs no fee and must not revert.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct SetupSpec {
    /// The name or address of the contract, or "vm" for the cheatcodes deal, store, etch, delegate, skip, warp and roll.
    pub to: String,
    /// The function: "transfer(address,uint256)", "transfer" if the ABI has one of that name, or "receive" for a payment without calldata.
    pub call: String,
    #[key(flatten)]
    input: InputSpec,
    /// The sender: "deployer", "user", "user(number)", a contract or an address. Default: "deployer".
    pub from: Option<String>,
    /// A name for the address that it returns, such as that of a pool from a factory. After a call for every user, the name means the user's own.
    pub returns: Option<String>,
    /// Whether the function is a generator, as in `calls`. Default: false.
    pub generator: Option<bool>,
    /// One of the `contracts`, which is deployed at this step.
    pub deploy: Option<String>,
    /// A broadcast file of Foundry, whose transactions are repeated. Its contracts keep their names and addresses; a second `Token` is `Token-2`.
    pub broadcast: Option<String>,
}

/// A call that users send.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct CallSpec {
    /// The name or address of the contract.
    #[key(required)]
    pub to: String,
    /// The function: "transfer(address,uint256)", "transfer" if the ABI has one of that name, or "receive" for a payment without calldata.
    #[key(required)]
    pub call: String,
    #[key(flatten)]
    input: InputSpec,
    #[key(flatten)]
    sending: SpecOf<CallPlan>,
    /// The only user who sends it, such as "user(0)" for a keeper or an oracle. Default: any user.
    pub from: Option<String>,
}

/// What a call is made with, in the set-up and in the run.
#[derive(Clone, Debug, PartialEq, Keys)]
struct InputSpec {
    /// Its arguments: literals, contract names, "sender", "user", "user(number)", "new", "deployer", "index", "random", "random(length)",
    /// "uniform(low, high)", "zipf(count, exponent)", "log_normal(median, p90)", "one_of(a, b)", and lists of these.
    args: Vec<ArgumentSpec>,
    /// Ether sent with it, written like an argument. Default: 0.
    value: Option<ArgumentSpec>,
}

/// An argument: a text, a whole number, true or false, or a list of these.
#[derive(Clone, Debug, PartialEq, Eq, JsonSchema)]
#[serde(transparent)]
pub struct ArgumentSpec(pub String);

text_or! { ArgumentSpec, "a text in quotes, a whole number, true, false or a list",
    fn visit_str<E: de::Error>(self, text: &str) -> Result<ArgumentSpec, E> {
        Ok(ArgumentSpec(text.to_owned()))
    }
    fn visit_u64<E: de::Error>(self, number: u64) -> Result<ArgumentSpec, E> {
        Ok(ArgumentSpec(number.to_string()))
    }
    fn visit_i64<E: de::Error>(self, number: i64) -> Result<ArgumentSpec, E> {
        Ok(ArgumentSpec(number.to_string()))
    }
    fn visit_f64<E: de::Error>(self, _: f64) -> Result<ArgumentSpec, E> {
        Err(E::custom("write large numbers and fractions in quotes, such as \"1e18\" or \"0.5 ether\""))
    }
    fn visit_bool<E: de::Error>(self, flag: bool) -> Result<ArgumentSpec, E> {
        Ok(ArgumentSpec(flag.to_string()))
    }
    fn visit_seq<A: de::SeqAccess<'de>>(self, seq: A) -> Result<ArgumentSpec, A::Error> {
        let items = Vec::<ArgumentSpec>::deserialize(de::value::SeqAccessDeserializer::new(seq))?;
        // Only a string can be empty or have a comma outside brackets.
        let is_string = |item: &str| item.is_empty() || item.contains(',') && !item.ends_with([']', ')']);
        let item = |ArgumentSpec(item)| if is_string(&item) { format!("\"{item}\"") } else { item };
        Ok(ArgumentSpec(format!("[{}]", items.into_iter().map(item).collect::<Vec<_>>().join(", "))))
    }
}

fn texts(arguments: &[ArgumentSpec]) -> Vec<String> {
    arguments.iter().map(|argument| argument.0.clone()).collect()
}

/// Resolves the entries of one application in order.
struct Resolver<'a> {
    context: &'a Context<'a>,
    section: String,
    /// The contracts named so far, with their ABI if it is known.
    known: BTreeMap<String, Option<JsonAbi>>,
}

/// The application of the users in `section`. It is deployed once here, so that its errors have a location.
pub(super) fn resolve(
    context: &Context<'_>,
    section: &str,
    spec: &ApplicationSpec,
    users: &UsersPlan,
    gas_limit: u64,
    site: Site,
) -> Result<ApplicationPlan, ScenarioError> {
    context.between(&format!("{section}.accounts"), users.accounts.into(), (2, ACCOUNTS_MAX), thousands)?;
    if let Some(burst) = users.burst.as_ref().filter(|_| site.is_fleet) {
        let room = (ACCOUNTS_MAX - u64::from(users.accounts)).max(1);
        context.between(&format!("{section}.burst.accounts"), burst.accounts.into(), (1, room), thousands)?;
    }
    let mut resolver =
        Resolver { context, section: format!("{section}.application"), known: BTreeMap::new() };
    for (key, length) in
        [("contracts", spec.contracts.len()), ("setup", spec.setup.len()), ("calls", spec.calls.len())]
    {
        context.at_most(&resolver.path(key), length, ENTRIES_MAX, "entries")?;
    }
    if spec.calls.is_empty() {
        return Err(resolver
            .error("calls", "users have nothing to call")
            .help(r#"add `calls: [(to: "...", call: "...")]`"#));
    }
    let mut application = resolver.environment(spec)?;
    application.contracts = resolver.contracts(&spec.contracts)?;
    for (number, step_spec) in spec.setup.iter().enumerate() {
        let step = resolver.step(&format!("setup.{number}"), step_spec, spec, &mut application)?;
        application.setup.push(step);
    }
    for (number, call_spec) in spec.calls.iter().enumerate() {
        let key = format!("calls.{number}");
        let path = |field: &str| resolver.path(&format!("{key}.{field}"));
        let sending: CallPlan = context.settings(&resolver.path(&key), &call_spec.sending)?;
        if call_spec.sending.pending.is_some() && !sending.is_generator {
            return Err(context.error(&path("pending"), "only a generator reads the state"));
        }
        if spec.calls.len() == 1 && sending.weight != 0 {
            if_minor(context, &path("weight"), "it is the only call, so every transaction makes it");
        }
        if let Some(gas) = sending.gas_limit {
            let most = site.gas_max().min(site.fork.transaction_gas_max());
            context.between(&path("gas"), gas, (21_000, most), GasAmount)?;
        }
        let CallSpec { to, call, input, from, .. } = call_spec;
        let rest = CallPlan { from: from.clone(), ..sending };
        application.calls.push(resolver.call(&key, to, call, input, rest)?);
    }
    if users.mix.len() == 1 && application.calls.iter().all(|call| call.arguments.is_empty()) {
        if_minor(
            context,
            &format!("{section}.hot_spot"),
            "no call takes an argument, so no counterparty is drawn",
        );
    }
    let deployed = (context.hooks.deploy)(&application, users, site)
        .map_err(|error| resolver.error(&error.path, error.problem))?;
    deployed
        .warnings
        .iter()
        .for_each(|warning| context.warn(&resolver.path(&warning.path), &warning.problem));
    for (number, needs) in deployed.gas_limits.into_iter().enumerate().filter(|(_, needs)| *needs > gas_limit)
    {
        let message = format!(
            "it asks for {} gas, and a block has {}: none is ever executed",
            thousands(needs),
            GasAmount(gas_limit)
        );
        context.warn(&resolver.path(&format!("calls.{number}")), message);
    }
    Ok(application)
}

impl Resolver<'_> {
    fn path(&self, key: &str) -> String {
        format!("{}.{key}", self.section)
    }

    fn error(&self, key: &str, problem: impl Into<String>) -> ScenarioError {
        self.context.error(&self.path(key), problem)
    }

    fn declare(&mut self, key: &str, name: &str, abi: Option<JsonAbi>) -> Result<(), ScenarioError> {
        let is_word = name.starts_with(|c: char| !c.is_ascii_digit())
            && name.chars().all(|c| c.is_alphanumeric() || "_-$".contains(c));
        if !is_word || KEYWORDS.contains(&name) {
            let help = format!("use letters, digits and `_`, and none of the words {}", KEYWORDS.join(", "));
            return Err(self.error(key, format!("`{name}` cannot name a contract")).help(help));
        }
        match self.known.insert(name.to_owned(), abi) {
            Some(_) => Err(self.error(key, format!("two contracts are called `{name}`"))),
            None => Ok(()),
        }
    }

    /// An application with the initial state, the chain id and the clock.
    fn environment(&self, spec: &ApplicationSpec) -> Result<ApplicationPlan, ScenarioError> {
        let mut application: ApplicationPlan = self.context.settings(&self.section, &spec.environment)?;
        let Some(file) = &spec.environment.state else { return Ok(application) };
        let dump = StateDump::read(self.context.library, file)
            .map_err(|m| self.context.missing(&self.path("state"), file, m))?;
        (application.state, application.forked_from) = (dump.accounts, dump.forked_from);
        for (key, dumped, setting) in [
            ("chain_id", dump.chain_id, &mut application.chain_id),
            ("block_number", dump.block_number, &mut application.block_number),
            ("timestamp", dump.timestamp_s, &mut application.timestamp_s),
        ] {
            let within = |number| self.context.between(&self.path(key), number, (1, NUMBER_MAX), thousands);
            *setting = setting.or(dumped).map(within).transpose()?;
        }
        Ok(application)
    }

    fn step(
        &mut self,
        key: &str,
        step_spec: &SetupSpec,
        spec: &ApplicationSpec,
        application: &mut ApplicationPlan,
    ) -> Result<CallPlan, ScenarioError> {
        let has_call =
            !(step_spec.to.is_empty() && step_spec.call.is_empty() && step_spec.input.args.is_empty())
                || step_spec.input.value.is_some()
                || step_spec.from.is_some()
                || step_spec.returns.is_some()
                || step_spec.generator.is_some();
        match (&step_spec.deploy, &step_spec.broadcast) {
            (Some(name), None) if !has_call => {
                let (key, names) =
                    (format!("{key}.deploy"), application.contracts.iter().map(|contract| &contract.name));
                if !names.clone().any(|known| known == name) {
                    return Err(self
                        .error(&key, format!("`contracts` has no `{name}`"))
                        .allowed(name, names));
                }
                if application.setup.iter().any(|step| step.deploy == step_spec.deploy) {
                    return Err(self.error(&key, format!("`{name}` is deployed twice")));
                }
                Ok(CallPlan { deploy: step_spec.deploy.clone(), ..CallPlan::default() })
            }
            (None, Some(file)) if !has_call => {
                let broadcast = self.broadcast(&format!("{key}.broadcast"), file, spec, application)?;
                Ok(CallPlan { broadcast: Some(broadcast), ..CallPlan::default() })
            }
            (None, None)
                if step_spec.to == VM && !self.known.contains_key(VM)
                    || step_spec.to.parse() == Ok(VM_ADDRESS) =>
            {
                self.cheat(key, step_spec)
            }
            (None, None) if !step_spec.to.is_empty() && !step_spec.call.is_empty() => {
                let rest = CallPlan {
                    from: step_spec.from.clone(),
                    returns: step_spec.returns.clone(),
                    is_generator: step_spec.generator.unwrap_or(false),
                    ..CallPlan::default()
                };
                let call = self.call(key, &step_spec.to, &step_spec.call, &step_spec.input, rest)?;
                if let Some(name) = &step_spec.returns {
                    self.declare(&format!("{key}.returns"), name, None)?;
                }
                Ok(call)
            }
            _ => Err(self.error(
                key,
                "a step is either a call with `to` and `call`, or `deploy` alone, or `broadcast` alone",
            )),
        }
    }

    /// A step that calls a cheatcode.
    fn cheat(&self, key: &str, step_spec: &SetupSpec) -> Result<CallPlan, ScenarioError> {
        if step_spec.input.value.is_some()
            || step_spec.from.is_some()
            || step_spec.returns.is_some()
            || step_spec.generator.is_some()
        {
            return Err(self.error(key, format!("a call to `{VM}` takes only `call` and `args`")));
        }
        let is_meant = |signature: &&str| {
            let has_name = signature.split('(').next() == Some(step_spec.call.trim());
            *signature == step_spec.call.trim()
                || has_name && signature.split(',').count() == step_spec.input.args.len()
        };
        let signature = CHEATS.into_iter().find(is_meant).ok_or_else(|| {
            let problem =
                format!("`{VM}` has no `{}` with {} arguments", step_spec.call, step_spec.input.args.len());
            self.error(&format!("{key}.call"), problem).help(format!("it has {}", CHEATS.join(", ")))
        })?;
        let (to, signature) = (VM_ADDRESS.to_string(), signature.to_owned());
        Ok(CallPlan { to, signature, arguments: texts(&step_spec.input.args), ..CallPlan::default() })
    }

    /// Reads a broadcast, and takes its chain id, its time and its block number where the scenario has none.
    fn broadcast(
        &mut self,
        key: &str,
        file: &str,
        spec: &ApplicationSpec,
        application: &mut ApplicationPlan,
    ) -> Result<SetupBroadcastPlan, ScenarioError> {
        let library = self.context.library;
        let read =
            Broadcast::read(library, file).map_err(|m| self.context.missing(&self.path(key), file, m))?;
        let chain_id = *application.chain_id.get_or_insert(read.chain_id);
        if chain_id != read.chain_id {
            let problem = format!(
                "`{file}` was broadcast to chain {}, and the application is on chain {chain_id}",
                read.chain_id
            );
            return Err(self.error(key, problem).help("name the broadcast to that chain, or set `chain_id`"));
        }
        if spec.environment.timestamp.is_none() {
            application.timestamp_s = application.timestamp_s.max(read.timestamp_s);
        }
        if spec.environment.block_number.is_none() {
            application.block_number = application.block_number.max(read.block_number);
        }
        let mut contracts = Vec::new();
        for (stem, address) in read.contracts {
            let original = stem.split('.').next().unwrap_or_default().to_owned();
            let numbered = (2..).map(|n| format!("{original}-{n}"));
            let name =
                std::iter::once(original.clone()).chain(numbered).find(|name| !self.known.contains_key(name));
            // Without its artifact, a contract is called by full signatures.
            let artifact = artifact_beside(library, file, &stem)
                .and_then(|artifact_file| Artifact::read(library, &artifact_file).ok());
            contracts.push(self.declared(
                key,
                name.unwrap_or_default(),
                CodePlan::At(address),
                artifact.as_ref(),
            )?);
        }
        Ok(SetupBroadcastPlan { file: file.to_owned(), transactions: read.transactions, contracts })
    }

    fn declared(
        &mut self,
        key: &str,
        name: String,
        code: CodePlan,
        artifact: Option<&Artifact>,
    ) -> Result<ContractPlan, ScenarioError> {
        let (abi, variables) =
            artifact.map(|artifact| (artifact.abi.clone(), artifact.variables.clone())).unwrap_or_default();
        let errors = abi.iter().flat_map(JsonAbi::errors).map(alloy_json_abi::Error::signature).collect();
        let functions = abi.iter().flat_map(JsonAbi::functions).map(Function::signature).collect();
        self.declare(key, &name, abi)?;
        Ok(ContractPlan { name, artifact: None, code, errors, variables, library: None, functions })
    }

    fn contracts(&mut self, specs: &[ContractSpec]) -> Result<Vec<ContractPlan>, ScenarioError> {
        let read = |(number, spec): (usize, &ContractSpec)| {
            let path = self.path(&format!("contracts.{number}.artifact"));
            let read = |file: &String| {
                Artifact::read(self.context.library, file).map_err(|m| self.context.missing(&path, file, m))
            };
            spec.artifact.as_ref().map(read).transpose()
        };
        let artifacts: Vec<Option<Artifact>> =
            specs.iter().enumerate().map(read).collect::<Result<_, _>>()?;
        let mut linker = Linker::new(specs, &artifacts);
        let all = specs.iter().zip(&artifacts).enumerate();
        all.map(|(n, (spec, artifact))| {
            self.contract(&format!("contracts.{n}"), spec, artifact.as_ref(), &mut linker)
        })
        .collect()
    }

    fn contract(
        &mut self,
        key: &str,
        spec: &ContractSpec,
        artifact: Option<&Artifact>,
        linker: &mut Linker<'_>,
    ) -> Result<ContractPlan, ScenarioError> {
        let field = |name: &str| format!("{key}.{name}");
        let code = match (&spec.at, artifact) {
            (Some(at), _)
                if !at.starts_with(|c: char| c.is_ascii_digit()) && at.parse::<Address>().is_err() =>
            {
                CodePlan::Named(at.clone())
            }
            (Some(at), _) => CodePlan::At(
                at.parse().map_err(|_| self.error(&field("at"), format!("`{at}` is not an address")))?,
            ),
            (None, Some(Artifact { abi: None, code, .. })) => CodePlan::Program(code.clone()),
            (None, Some(artifact)) => self.init_code(key, spec, artifact, linker)?,
            (None, None) => {
                return Err(self.error(
                    key,
                    "a contract needs an `artifact` to deploy, or the address `at` which `state` has it",
                ));
            }
        };
        if !matches!(code, CodePlan::Init { .. }) && (!spec.args.is_empty() || spec.value.is_some()) {
            let problem = "no constructor is run for a Stylus module or a contract with `at`";
            return Err(self.error(&field("args"), problem).help("initialise it with a call in `setup`"));
        }
        let contract = self.declared(&field("name"), spec.name.clone(), code, artifact)?;
        Ok(ContractPlan { artifact: spec.artifact.clone(), library: spec.library.clone(), ..contract })
    }

    fn init_code(
        &self,
        key: &str,
        spec: &ContractSpec,
        artifact: &Artifact,
        linker: &mut Linker<'_>,
    ) -> Result<CodePlan, ScenarioError> {
        let key = format!("{key}.artifact");
        if artifact.code.is_empty() {
            let problem =
                "the artifact has no bytecode: it is an interface, an abstract contract or an ABI alone";
            return Err(self.error(&key, problem).help("name the artifact of a contract that implements it"));
        }
        let mut libraries = Vec::new();
        for (offset, library) in &artifact.libraries {
            let help =
                format!(r#"list `(name: "...", artifact: "...", library: "{library}")` in `contracts`"#);
            libraries.push((
                *offset,
                linker.find(library).map_err(|problem| self.error(&key, problem).help(help))?,
            ));
        }
        let inputs =
            artifact.abi.iter().filter_map(JsonAbi::constructor).flat_map(|constructor| &constructor.inputs);
        let types: Vec<_> = inputs.map(|input| input.selector_type()).collect();
        let constructor = CallPlan {
            signature: format!("constructor({})", types.join(",")),
            arguments: texts(&spec.args),
            value: spec.value.clone().map(|value| value.0),
            ..CallPlan::default()
        };
        Ok(CodePlan::Init { code: artifact.code.clone(), libraries, constructor: Box::new(constructor) })
    }

    /// Completes `rest` with the function and its arguments.
    fn call(
        &self,
        key: &str,
        to: &str,
        function: &str,
        input: &InputSpec,
        rest: CallPlan,
    ) -> Result<CallPlan, ScenarioError> {
        if rest.is_generator && input.value.is_some() {
            return Err(
                self.error(&format!("{key}.value"), "a generator returns the value of its transaction")
            );
        }
        let abi = match self.known.get(to) {
            Some(abi) => abi.as_ref(),
            None if to.parse::<Address>().is_ok() => None,
            None => {
                return Err(self
                    .error(&format!("{key}.to"), format!("there is no contract `{to}`"))
                    .allowed(to, self.known.keys()));
            }
        };
        let signature = self.signature(&format!("{key}.call"), to, function.trim(), abi)?;
        let value = input.value.clone().map(|value| value.0);
        Ok(CallPlan { to: to.to_owned(), signature, arguments: texts(&input.args), value, ..rest })
    }

    /// The canonical signature of a function. A contract with a fallback, such as a proxy, may have any.
    fn signature(
        &self,
        key: &str,
        to: &str,
        written: &str,
        abi: Option<&JsonAbi>,
    ) -> Result<String, ScenarioError> {
        let all: Vec<String> = abi.iter().flat_map(|abi| abi.functions()).map(Function::signature).collect();
        let is_open = abi.is_none_or(|abi| abi.fallback.is_some());
        let unknown = |function: &str| self.error(key, format!("`{to}` has no function `{function}`"));
        if written.contains('(') {
            // Spells out `uint` and refuses unknown types.
            let canonical = |function: Function| {
                let kind = |input: &alloy_json_abi::Param| {
                    Some(input.selector_type().parse::<DynSolType>().ok()?.to_string().replace(",)", ")"))
                };
                Some(format!(
                    "{}({})",
                    function.name,
                    function.inputs.iter().map(kind).collect::<Option<Vec<_>>>()?.join(",")
                ))
            };
            let invalid = || {
                self.error(key, format!("`{written}` is not a signature such as `transfer(address,uint256)`"))
            };
            let signature = Function::parse(written).ok().and_then(canonical).ok_or_else(invalid)?;
            return if is_open || all.contains(&signature) {
                Ok(signature)
            } else {
                Err(unknown(&signature).allowed(&signature, &all))
            };
        }
        match abi.and_then(|abi| abi.function(written)).map_or(&[][..], Vec::as_slice) {
            [one] => Ok(one.signature()),
            [] if written == RECEIVE => Ok(RECEIVE.to_owned()),
            [] if is_open => {
                let problem = format!("the parameters of `{to}.{written}` are not known");
                Err(self.error(key, problem).help("write its signature, such as `transfer(address,uint256)`"))
            }
            [] => Err(unknown(written).allowed(written, abi.iter().flat_map(|abi| abi.functions.keys()))),
            several => {
                let signatures: Vec<String> = several.iter().map(Function::signature).collect();
                Err(self
                    .error(key, format!("`{written}` is overloaded; write one of {}", signatures.join(", "))))
            }
        }
    }
}

fn written_arguments(group: GroupBuilder, call: &CallPlan) -> GroupBuilder {
    let arguments = call.arguments.iter().map(|argument| text(argument)).collect();
    group.listed("args", arguments).maybe("value", call.value.as_deref().map(text))
}

pub(super) fn written(application: &ApplicationPlan) -> Node {
    let contract = |contract: &ContractPlan| {
        let group = GroupBuilder::default()
            .with("name", text(&contract.name))
            .maybe("artifact", contract.artifact.as_deref().map(text))
            .maybe("library", contract.library.as_deref().map(text));
        match &contract.code {
            CodePlan::At(address) => group.with("at", quantity(address)),
            CodePlan::Named(name) => group.with("at", text(name)),
            CodePlan::Init { constructor, .. } => written_arguments(group, constructor),
            CodePlan::Program(_) => group,
        }
        .node()
    };
    let call = |call: &CallPlan| {
        written_arguments(
            GroupBuilder::default().with("to", text(&call.to)).with("call", text(&call.signature)),
            call,
        )
    };
    let setup = |step: &CallPlan| {
        (if step.to.is_empty() { GroupBuilder::default() } else { call(step) })
            .maybe("generator", step.is_generator.then(|| flag(true)))
            .maybe("deploy", step.deploy.as_deref().map(text))
            .maybe("broadcast", step.broadcast.as_ref().map(|broadcast| text(&broadcast.file)))
            .maybe("from", step.from.as_deref().map(text))
            .maybe("returns", step.returns.as_deref().map(text))
            .node()
    };
    let sent = |user_call: &CallPlan| {
        call(user_call)
            .and(Some(user_call.written()))
            .maybe("from", user_call.from.as_deref().map(text))
            .node()
    };
    GroupBuilder::default()
        .listed("contracts", application.contracts.iter().map(contract).collect())
        .listed("setup", application.setup.iter().map(setup).collect())
        .listed("calls", application.calls.iter().map(sent).collect())
        .and(Some(application.written()))
        .node()
}
