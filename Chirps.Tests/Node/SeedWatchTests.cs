using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Node;

public sealed class SeedWatchTests
{
    private static readonly string[] _named = ["mesh.example:4000"];
    private static readonly string[] _literal = ["10.0.0.1:4000", "[::1]:4000"];

    private readonly SleepCountingClock _clock = new();
    private readonly RecordingLogger _logger = new();
    private readonly ConcurrentQueue<string[]> _joins = new();
    private volatile string[] _answer = [];
    private int _asked;
    private int _refusals;
    private volatile bool _alone;

    [Fact]
    public async Task Every_address_of_either_family_is_joined_through()
    {
        _answer = ["10.0.0.1", "10.0.0.2", "fd00::1"];

        using var watch = Start(_named);

        await MeshFixture.Eventually("the seeds are handed over", () => !_joins.IsEmpty);
        Assert.Equal(["10.0.0.1:4000", "10.0.0.2:4000", "[fd00::1]:4000"], Assert.Single(_joins));
    }

    [Fact]
    public async Task A_name_is_looked_up_again_and_only_changed_addresses_are_handed_over()
    {
        _answer = ["10.0.0.1"];
        using var watch = Start(_named);
        await Asked(watch, 1);

        await Advance(watch, TimeSpan.FromSeconds(60));
        Assert.Single(_joins);
        _answer = ["10.0.0.9"];
        await Advance(watch, TimeSpan.FromSeconds(60));

        await MeshFixture.Eventually("the new address is handed over", () => _joins.Count == 2);
        Assert.Equal(["10.0.0.9:4000"], _joins.Last());
        Assert.Equal(3, _asked);
    }

    [Fact]
    public async Task An_unresolvable_name_is_retried_with_increasing_pauses()
    {
        using var watch = Start(_named);
        await Asked(watch, 1);

        await Advance(watch, TimeSpan.FromMilliseconds(500));
        await Advance(watch, TimeSpan.FromMilliseconds(1_000));
        _answer = ["10.0.0.1"];
        await Advance(watch, TimeSpan.FromMilliseconds(2_000));

        await MeshFixture.Eventually("the seed is handed over", () => !_joins.IsEmpty);
        Assert.Equal(4, _asked);
        Assert.Equal(3, _logger.At(LogLevel.Warning).Count);
    }

    [Fact]
    public async Task A_name_whose_addresses_do_not_respond_is_resolved_again_soon()
    {
        _alone = true;
        _answer = ["10.0.0.1"];
        using var watch = Start(_named);
        await Asked(watch, 1);
        await Advance(watch, TimeSpan.FromMilliseconds(500));
        await Advance(watch, TimeSpan.FromMilliseconds(1_000));
        await Advance(watch, TimeSpan.FromMilliseconds(2_000));
        await Advance(watch, TimeSpan.FromMilliseconds(4_000));
        await Advance(watch, TimeSpan.FromMilliseconds(4_000));

        _alone = false;
        _answer = ["10.0.0.9"];
        await Advance(watch, TimeSpan.FromMilliseconds(4_000));

        await MeshFixture.Eventually("the new address is handed over", () => _joins.Count == 2);
        await Advance(watch, TimeSpan.FromSeconds(60));
    }

    [Fact]
    public async Task An_unresolvable_name_is_retried_soon_and_keeps_its_previous_addresses()
    {
        _answer = ["10.0.0.1"];
        using var watch = Start(["mesh.example:4000", "10.9.9.9:4000"]);
        await Asked(watch, 1);
        _answer = [];
        await Advance(watch, TimeSpan.FromSeconds(60));
        Assert.Single(_joins);

        _answer = ["10.0.0.2"];
        await Advance(watch, TimeSpan.FromMilliseconds(500));

        await MeshFixture.Eventually("the new address is handed over", () => _joins.Count == 2);
        Assert.Equal(["10.0.0.2:4000", "10.9.9.9:4000"], _joins.Last());
        Assert.Contains("mesh.example:4000", Assert.Single(_logger.At(LogLevel.Warning)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unresponsive_name_server_does_not_delay_other_seeds()
    {
        using var watch = Start(["silent.example:4000", "10.9.9.9:4000"]);
        await MeshFixture.Eventually("it waits", () => _clock.Sleeps > 0);
        Assert.Empty(_joins);

        _clock.Advance(TimeSpan.FromSeconds(1));

        await MeshFixture.Eventually("the other seed is handed over", () => !_joins.IsEmpty);
        Assert.Equal(["10.9.9.9:4000"], Assert.Single(_joins));
        Assert.Contains("silent.example:4000 (the name server has not answered)", Assert.Single(_logger.At(LogLevel.Warning)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_name_that_is_never_known_does_not_keep_the_old_addresses_of_the_others()
    {
        _answer = ["10.0.0.1"];
        using var watch = Start(["gone.example:4000", "mesh.example:4000"]);
        await Asked(watch, 1);
        _answer = ["10.0.0.2"];
        await Advance(watch, TimeSpan.FromMilliseconds(500));
        _answer = ["10.0.0.3"];
        await Advance(watch, TimeSpan.FromMilliseconds(1_000));

        await MeshFixture.Eventually("the newest address is handed over", () => _joins.Count == 3);
        Assert.Equal(["10.0.0.3:4000"], _joins.Last());
    }

    [Fact]
    public async Task Addresses_are_handed_over_again_until_they_are_taken()
    {
        _answer = ["10.0.0.1"];
        _refusals = 1;
        using var watch = Start(_named);
        await Asked(watch, 1);

        await Advance(watch, TimeSpan.FromMilliseconds(500));

        await MeshFixture.Eventually("the seed is handed over", () => !_joins.IsEmpty);
    }

    [Fact]
    public async Task No_warning_follows_after_a_name_has_an_address_again()
    {
        var logClock = new FakeTimeProvider();
        using var recording = new LoggerFactory([new SingleLoggerProvider(_logger)]);
        using var loggers = new RepeatedWarnings(recording, logClock);
        using var watch = new SeedWatch(_named, Resolve, TimeSpan.FromSeconds(60), Join, () => _alone, _clock, loggers.CreateLogger<SeedWatch>());
        await Asked(watch, 1);
        await Advance(watch, TimeSpan.FromMilliseconds(500));
        _answer = ["10.0.0.1"];
        await Advance(watch, TimeSpan.FromSeconds(1));
        var untilRecovery = _logger.At(LogLevel.Warning);

        logClock.Advance(RepeatedWarnings.Window);

        Assert.Equal(untilRecovery, _logger.At(LogLevel.Warning));
        Assert.Single(_logger.At(LogLevel.Information));
    }

    [Fact]
    public async Task Addresses_are_not_resolved_again()
    {
        using var watch = new SeedWatch(_literal, Dns.GetHostAddressesAsync, TimeSpan.FromMinutes(1), Join, () => _alone, _clock, _logger);

        await watch.Ended.WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(["10.0.0.1:4000", "[::1]:4000"], Assert.Single(_joins));
    }

    [Fact]
    [Expects(LogEvent.NameHasNoAddress)]
    public async Task A_node_whose_seeds_have_no_address_yet_has_not_joined()
    {
        await using var fixture = new MeshFixture();

        var node = await fixture.StartAsync(fixture.Options("a", "no-such-host.invalid:4000"));

        // The loop executes the write, so it has completed an iteration after it.
        await node.SetStateAsync("key", "value"u8.ToArray());
        Assert.False(node.Report().Joined);
    }

    private SeedWatch Start(string[] seeds) => new(seeds, Resolve, TimeSpan.FromSeconds(60), Join, () => _alone, _clock, _logger);

    private Task<IPAddress[]> Resolve(string host, CancellationToken cancellationToken)
    {
        if (host == "10.9.9.9")
        {
            return Task.FromResult<IPAddress[]>([IPAddress.Parse(host)]);
        }

        if (host == "silent.example")
        {
            return new TaskCompletionSource<IPAddress[]>().Task.WaitAsync(cancellationToken);
        }

        if (host == "gone.example")
        {
            throw new SocketException((int)SocketError.HostNotFound);
        }

        Assert.Equal("mesh.example", host);
        Interlocked.Increment(ref _asked);
        var answer = _answer;
        return answer.Length > 0 ? Task.FromResult(Array.ConvertAll(answer, IPAddress.Parse)) : throw new SocketException((int)SocketError.HostNotFound);
    }

    private bool Join(IReadOnlyList<MemberAddress> addresses)
    {
        if (Interlocked.Decrement(ref _refusals) >= 0)
        {
            return false;
        }

        _joins.Enqueue([.. addresses.Select(address => address.ToString())]);
        return true;
    }

    /// <summary>Waits until the name was looked up a number of times and the watch is idle.</summary>
    private async Task Asked(SeedWatch watch, int times)
        => await MeshFixture.Eventually($"the name was looked up {times} times", () => Volatile.Read(ref _asked) >= times && _clock.Sleeps >= times && !watch.Ended.IsCompleted);

    private async Task Advance(SeedWatch watch, TimeSpan time)
    {
        var before = Volatile.Read(ref _asked);
        _clock.Advance(time - TimeSpan.FromMilliseconds(1));
        Assert.Equal(before, Volatile.Read(ref _asked));
        _clock.Advance(TimeSpan.FromMilliseconds(1));
        await Asked(watch, before + 1);
    }

    /// <summary>Counts the started timers. Advancing the clock has an effect only after one was started.</summary>
    private sealed class SleepCountingClock : FakeTimeProvider
    {
        private int _sleeps;

        public int Sleeps => Volatile.Read(ref _sleeps);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Interlocked.Increment(ref _sleeps);
            return timer;
        }
    }
}
