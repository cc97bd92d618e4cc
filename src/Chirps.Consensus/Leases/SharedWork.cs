using System.Globalization;
using System.Text;
using Chirps.Engine.State;

namespace Chirps.Consensus.Leases;

/// <summary>Runs a shard under its lease, until the token says that the shard has moved or the node stops taking part.</summary>
internal delegate Task ShardRunner(int shard, string leaseName, CancellationToken moved);

/// <summary>Distributes numbered shards of work over the participating nodes. A lease for each shard prevents two nodes from running it while they see different members.</summary>
internal sealed class SharedWork(IMesh mesh, string name, int shards, ShardRunner runShard)
{
    private const string KeyPrefix = "share/";

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<int, (CancellationTokenSource Stop, Task Task)> _running = [];
    private readonly List<Task> _leaving = []; // the work of shards that another node takes over

    private string Key => KeyPrefix + name;

    /// <exception cref="ArgumentException">The name is too long for a key-value, or the number is out of range.</exception>
    public static void Check(string name, int shards)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(shards, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(shards, ConsensusLimits.LeasesMax);
        if (Encoding.UTF8.GetByteCount(KeyPrefix + name) > StateSettings.KeyBytesMax)
        {
            throw new ArgumentException($"The name of shared work can have at most {StateSettings.KeyBytesMax - KeyPrefix.Length} bytes of UTF-8.", nameof(name));
        }
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // Bytes bypass the application's serializer, which knows only the application's types in a Native AOT program.
        var announcement = Encoding.UTF8.GetBytes(shards.ToString(CultureInfo.InvariantCulture));
        try
        {
            // A canceled write may still happen. If the key stayed, the other nodes would leave shards to this one for ever.
            if (await mesh.SetStateAsync(Key, announcement, cancellationToken: cancellationToken).ConfigureAwait(false) == StateOutcome.OverQuota)
            {
                throw new InvalidOperationException($"This node cannot take part in '{name}', because its key-values would exceed Chirps:State:NodeBytesMax.");
            }

            for (var known = -1L; ;)
            {
                var view = new OwnerView(mesh.Members.Where(member => OwnerView.IsIn(member) && mesh.TryGetState<byte[]>(member.Id, Key, out _)).Select(static member => member.Id));
                if (view.Number != known)
                {
                    known = view.Number;
                    await MoveAsync(view, cancellationToken).ConfigureAwait(false);
                }

                await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
                ThrowIfFailed();
            }
        }
        finally
        {
            await mesh.DeleteStateAsync(Key, CancellationToken.None).ConfigureAwait(false);
            foreach (var (stop, _) in _running.Values)
            {
                await stop.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await Task.WhenAll(_running.Values.Select(static one => one.Task).Concat(_leaving)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task MoveAsync(OwnerView view, CancellationToken cancellationToken)
    {
        for (var shard = 0; shard < shards; shard++)
        {
            var isHere = view.OwnerOf($"{name}/{shard}") == mesh.Self.Id;
            if (isHere && !_running.ContainsKey(shard))
            {
                var (number, stop) = (shard, CancellationTokenSource.CreateLinkedTokenSource(cancellationToken));
                _running[shard] = (stop, Task.Run(() => runShard(number, $"{name}/{number}", stop.Token), CancellationToken.None));
            }
            else if (!isHere && _running.Remove(shard, out var former))
            {
                // The next owner waits for the shard's lease until the work here has returned.
                await former.Stop.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                _leaving.RemoveAll(static task => task.IsCompleted);
                _leaving.Add(former.Task);
            }
        }
    }

    /// <summary>An exception in one shard ends all of them, as in <see cref="ILeases.LeadAsync"/>. Here, none has been asked to stop, so a cancellation is an exception too.</summary>
    private void ThrowIfFailed()
    {
        if (_running.Values.FirstOrDefault(static one => one.Task.IsFaulted || one.Task.IsCanceled).Task is { } failed)
        {
            failed.GetAwaiter().GetResult();
        }
    }
}
