// A flood on SimGrid. `main.rs` describes the input and the output.
// Usage: simgrid-flood FLOOD [--cfg=KEY:VALUE...]

#include <simgrid/s4u.hpp>

#include <cmath>
#include <ctime>
#include <fstream>
#include <iostream>
#include <unordered_map>
#include <vector>

namespace s4u = simgrid::s4u;

namespace {

// The link that carries a connection's latency is never the bottleneck.
constexpr double CORE_BYTES_PER_S = 1e15;
constexpr long long NOT_YET = -1;

struct Neighbour {
  size_t node;
  double latency_ns;
};

struct Node {
  double up_bps;
  double down_bps;
  std::vector<Neighbour> neighbours;
};

struct Flood {
  uint64_t wire_bytes;
  double interval_ns;
  std::vector<Node> nodes;
  std::vector<size_t> publishers;
};

std::istream& operator>>(std::istream& in, Flood& flood) {
  size_t nodes = 0, messages = 0;
  in >> nodes >> messages >> flood.wire_bytes >> flood.interval_ns;
  flood.nodes.resize(nodes);
  for (auto& node : flood.nodes) {
    size_t degree = 0;
    in >> node.up_bps >> node.down_bps >> degree;
    node.neighbours.resize(degree);
    for (auto& neighbour : node.neighbours) in >> neighbour.node >> neighbour.latency_ns;
  }
  flood.publishers.resize(messages);
  for (auto& publisher : flood.publishers) in >> publisher;
  return in;
}

// Only neighbours get a route. The table of a full zone would grow with the square of the number of nodes.
std::vector<s4u::Host*> build_platform(const std::vector<Node>& nodes) {
  auto* zone = s4u::create_empty_zone("network");
  std::vector<s4u::Host*> hosts;
  std::vector<s4u::Link*> uplinks, downlinks;
  for (const auto& node : nodes) {
    const auto name = std::to_string(hosts.size());
    hosts.push_back(zone->create_host(name, 1.0)->seal());
    // A split-duplex link is such a pair, but with one bandwidth for both directions.
    uplinks.push_back(zone->create_link(name + "-up", node.up_bps / 8)->seal());
    downlinks.push_back(zone->create_link(name + "-down", node.down_bps / 8)->seal());
  }
  for (size_t from = 0; from < nodes.size(); from++) {
    for (const auto& [to, latency_ns] : nodes[from].neighbours) {
      // A link that several connections shared would make the solver recompute their rates together.
      const auto name = std::to_string(from) + "-" + std::to_string(to);
      const auto* core = zone->create_link(name, CORE_BYTES_PER_S)->set_latency(latency_ns / 1e9)->seal();
      zone->add_bypass_route(hosts[from]->get_netpoint(), hosts[to]->get_netpoint(), nullptr, nullptr,
                             {s4u::LinkInRoute(uplinks[from]), s4u::LinkInRoute(core), s4u::LinkInRoute(downlinks[to])});
    }
  }
  zone->seal();
  return hosts;
}

// Host-to-host transfers with a callback need no actors, and so no stacks or context switches.
class Simulation {
public:
  Simulation(const s4u::Engine& engine, const Flood& flood)
      : engine_(engine), flood_(flood), hosts_(build_platform(flood.nodes)) {
    s4u::Activity::on_completion_cb([this](const s4u::Activity& activity) {
      const auto& copy = copies_.at(&activity);
      receive(copy.to, copy.from);
    });
  }

  // The time from publication to arrival at each node. The model keeps no state between messages that do not overlap,
  // so the pause between them is skipped.
  std::vector<long long> publish(size_t publisher) {
    published_s_ = s4u::Engine::get_clock();
    arrivals_ns_.assign(hosts_.size(), NOT_YET);
    receive(publisher, publisher);
    engine_.run();
    xbt_assert(elapsed_ns() <= flood_.interval_ns, "the messages overlap");
    copies_.clear();
    return arrivals_ns_;
  }

private:
  struct Copy {
    size_t from;
    size_t to;
    s4u::CommPtr transfer;
  };

  long long elapsed_ns() const { return std::llround((s4u::Engine::get_clock() - published_s_) * 1e9); }

  void receive(size_t node, size_t source) {
    if (arrivals_ns_[node] != NOT_YET) return;
    arrivals_ns_[node] = elapsed_ns();
    for (const auto& neighbour : flood_.nodes[node].neighbours) {
      if (neighbour.node == source) continue;
      const auto transfer = s4u::Comm::sendto_async(hosts_[node], hosts_[neighbour.node], flood_.wire_bytes);
      copies_.emplace(transfer.get(), Copy{node, neighbour.node, transfer});
    }
  }

  const s4u::Engine& engine_;
  const Flood& flood_;
  std::vector<s4u::Host*> hosts_;
  std::unordered_map<const s4u::Activity*, Copy> copies_;
  std::vector<long long> arrivals_ns_;
  double published_s_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  const s4u::Engine engine(&argc, argv);
  Flood flood;
  if (argc != 2 || !(std::ifstream(argv[1]) >> flood)) {
    std::cerr << "usage: simgrid-flood FLOOD [--cfg=KEY:VALUE...], where FLOOD is a complete flood\n";
    return 2;
  }
  const auto started_us = std::clock();
  Simulation simulation(engine, flood);
  std::vector<std::vector<long long>> arrivals_ns;
  for (const auto publisher : flood.publishers) arrivals_ns.push_back(simulation.publish(publisher));
  std::cout << std::clock() - started_us << '\n';
  for (const auto& message : arrivals_ns) {
    for (const auto time_ns : message) std::cout << time_ns << ' ';
    std::cout << '\n';
  }
}
