using BenchmarkDotNet.Running;
using Chirps.Benchmarks.Clusters;
using Chirps.Benchmarks.Crowd;
using Chirps.Benchmarks.Durable;
using Chirps.Benchmarks.Emit;
using Chirps.Benchmarks.Halves;
using Chirps.Benchmarks.Idle;
using Chirps.Benchmarks.Leases;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Membership;
using Chirps.Benchmarks.Network;
using Chirps.Benchmarks.Raft;
using Chirps.Benchmarks.Streams;
using Chirps.Benchmarks.Transport;
using Chirps.Benchmarks.Typed;

// Without arguments: the whole path. `transport`: QUIC alone. `membership`: the goals of the membership. `network`: failing links.
// `links`: long and lossy links. `durable`: messages on disk. `streams`: HTTP over the mesh. `idle`: the cost of an idle node. `clusters`: calls between Orleans clusters.
// `emit`: publish and subscribe. `typed`: the cost of the default serializer. `micro`: BenchmarkDotNet on single classes. `peer`, `network-node`, `crowd-node`, `emit-node`, `halves-silo`,
// `transport-peer`, `transport-client`, `transport-figures`, `streams-node`, `streams-silo`, `cluster-silo` and `transport-idle` are the other processes of a run.
return args switch
{
    ["micro", .. var rest] => Micro(rest),
    ["peer", var directory] => await PeerProcess.RunAsync(directory),
    ["transport-peer", var directory] => await TransportPeer.RunAsync(directory),
    ["transport-idle", var kind, var directory, var port] => await IdleClient.RunAsync(kind, directory, int.Parse(port, null)),
    ["transport-client", var directory, var port, var payload, var inline] => await TransportClient.RunAsync(directory, int.Parse(port, null), int.Parse(payload, null), bool.Parse(inline)),
    ["transport-figures", var directory] => await TransportFigures.RunAsync(directory),
    [] => await LoopbackBench.RunAsync(quick: false, []),
    ["loopback", .. var sections] => await LoopbackBench.RunAsync(quick: false, sections),
    ["quick", .. var sections] => await LoopbackBench.RunAsync(quick: true, sections),
    ["membership", "quick", .. var sections] => await MembershipFigures.RunAsync(quick: true, sections),
    ["membership", .. var sections] => await MembershipFigures.RunAsync(quick: false, sections),
    ["transport", "against", var library, .. var sections] => await TransportComparison.RunAsync(library, sections),
    ["transport", "peers", .. var sections] => await PeerComparison.RunAsync(sections),
    ["transport", "quick", .. var sections] => await TransportBench.RunAsync(quick: true, sections),
    ["transport", .. var sections] => await TransportBench.RunAsync(quick: false, sections),
    ["raft-node", var directory, var name, var groups, .. var seeds] => await RaftBenchNode.RunAsync(directory, name, int.Parse(groups, null), seeds),
    ["raft", "quick", .. var sections] => await RaftBench.RunAsync(quick: true, sections),
    ["raft", .. var sections] => await RaftBench.RunAsync(quick: false, sections),
    ["lease-node", var directory, var name, var voters, .. var seeds] => await LeaseBenchNode.RunAsync(directory, name, voters, seeds),
    ["leases", "loads", .. var loads] => await LeaseLoadBench.RunAsync(loads),
    ["leases", "silos"] => await SilosBench.RunAsync(rounds: 5),
    ["leases", "quick", .. var sections] => await LeaseBench.RunAsync(quick: true, sections),
    ["leases", .. var sections] => await LeaseBench.RunAsync(quick: false, sections),
    ["cluster-silo", var directory, var number, .. var ports] => await SilosBench.RunSiloAsync(directory, int.Parse(number, null), [.. ports.Select(static port => int.Parse(port, null))]),
    ["network-node", var directory, var host, var carrier, var bystanders] => await TalkingNode.RunAsync(directory, host, carrier, bystanders),
    ["crowd-node", var directory, var name, .. var seeds] => await CrowdedStart.RunNodeAsync(directory, name, seeds),
    ["links", .. var sections] => await LinkBench.RunAsync(sections),
    ["halves-silo", var directory, var number, var kind, var table] => await HalvesSilo.RunAsync(directory, int.Parse(number, null), Enum.Parse<HalvesKind>(kind), Enum.Parse<HalvesTable>(table)),
    ["network", "crowd", "quick", .. var sizes] => await CrowdBench.RunAsync(quick: true, Numbers(sizes, CrowdBench.Sizes)),
    ["network", "crowd", .. var sizes] => await CrowdBench.RunAsync(quick: false, Numbers(sizes, CrowdBench.Sizes)),
    ["network", "quota", .. var millicores] => await QuotaBench.RunAsync(Numbers(millicores, [100, 250, 500])),
    ["quota-node", var directory, var name, .. var seeds] => await QuotaNode.RunAsync(directory, name, seeds),
    ["network", "halves", .. var choices] => await HalvesBench.RunAsync(choices),
    ["network", .. var faults] => await NetworkBench.RunAsync(faults),
    ["streams-node", var directory, var name, var seed, .. var addresses] => await StreamsNode.RunAsync(directory, name, seed, addresses),
    ["streams-silo", var directory, var way, var primary, .. var seeds] => await OrleansPair.RunAsync(directory, way, int.Parse(primary, null), seeds),
    ["streams", "quick", .. var sections] => await StreamsBench.RunAsync(quick: true, sections),
    ["streams", .. var sections] => await StreamsBench.RunAsync(quick: false, sections),
    ["clusters-silo", var directory, var name, var seed, var port, var gateway, var primary]
        => await ClustersSilo.RunAsync(directory, name, seed, int.Parse(port, null), int.Parse(gateway, null), int.Parse(primary, null)),
    ["clusters"] => await ClustersBench.RunAsync(quick: false),
    ["clusters", "quick"] => await ClustersBench.RunAsync(quick: true),
    ["emit-node", var directory, var name, .. var seeds] => await EmitNode.RunAsync(directory, name, seeds),
    ["emit", "quick", .. var sections] => await EmitBench.RunAsync(quick: true, sections),
    ["emit", .. var sections] => await EmitBench.RunAsync(quick: false, sections),
    ["typed"] => await TypedBench.RunAsync(),
    ["idle-host", var directory, var name, .. var seeds] => await IdleHost.RunAsync(directory, name, seeds),
    ["idle"] => await IdleBench.RunAsync(quick: false),
    ["idle", "quick"] => await IdleBench.RunAsync(quick: true),
    ["idle", "start", .. var published] => await StartBench.RunAsync(published),
    ["idle", "traffic"] => await IdleTraffic.RunAsync(quick: false),
    ["durable"] => await DurableBench.RunAsync(quick: false),
    ["durable", "quick"] => await DurableBench.RunAsync(quick: true),
    ["durable", "delayed", "postgres", .. var sizes] => await DelayedBench.RunAsync(isPostgres: true, Numbers(sizes, [1_000_000])[0]),
    ["durable", "delayed", .. var sizes] => await DelayedBench.RunAsync(isPostgres: false, Numbers(sizes, [1_000_000])[0]),
    ["durable", "subscriptions", .. var sizes] => await SubscriptionBench.RunAsync(Numbers(sizes, [1000, 10_000])),
    ["durable", ("topics" or "reading" or "groups") and var part] => await DurableBench.RunPartAsync(part),
    _ => Usage(),
};

static int[] Numbers(string[] given, int[] otherwise) => given.Length == 0 ? otherwise : [.. given.Select(static number => int.Parse(number, null)).Order()];

static int Micro(string[] args)
{
    BenchmarkSwitcher.FromAssembly(typeof(LoopbackBench).Assembly).Run(args);
    return 0;
}

static int Usage()
{
    Console.Error.WriteLine(
        "bench [rivals [quick] [BYTES...] [ROW...] | loopback | quick [latency messages lanes topics members] | transport [quick] [latency messages bulk urgent handshakes "
            + "flood memory many] | transport against Chirps.Quic.dll [echo echo1 messages bulk ethernet connect early memory urgent] | transport peers [echo1 echo "
            + "messages bulk ethernet connect loss1 loss3 loss10] | membership [quick] [simulator crash growth loss pause spread survivors traffic partition newcomer flood "
            + "real] | network [fault | silos] | network crowd [quick] [NODES...] | network quota [MILLICORES...] | "
            + "network halves [seconds] [shared firstsilo] | links [distance loss fairness] | durable [quick | topics | reading | groups | subscriptions [GRAINS...] | delayed [postgres] [COUNT]] | "
            + "emit [quick] [ways frozen subscriptions members] | typed | idle [quick | traffic | start [FOLDER...]] | leases [quick] [locks "
            + "idle takeover] | leases loads [NAME...] | leases silos | clusters [quick] | raft [quick] [one many snapshot] | "
            + "streams [quick] [messages failures links silos http1 http2 grpc bulk] | streams [quick] orleans | micro [BenchmarkDotNet options]]");
    return 2;
}
