using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Stores the incarnation of the running process, beside its generation.</summary>
/// <remarks>Writes in the background, and only the newest value: a refutation does not wait for the disk, and losing one in a crash costs no more than another refutation.</remarks>
internal sealed partial class IncarnationKeeper(string directory, MemberId node, ILogger logger) : IDisposable
{
    private readonly Lock _writing = new();
    private Member? _newest;
    private bool _closed;

    /// <summary>Stores the incarnation soon. Any thread; calls must come in the order of the incarnations.</summary>
    public void Save(Member self)
    {
        Volatile.Write(ref _newest, self);
        GuardedWork.Queue(static keeper => keeper.Write(), this, logger);
    }

    /// <summary>Stores the incarnation before returning: a generation must be on disk before other nodes learn of it.</summary>
    public void SaveNow(Member self)
    {
        Volatile.Write(ref _newest, self);
        Write();
    }

    /// <summary>Writes what has not been written yet. Later values are ignored.</summary>
    public void Dispose()
    {
        Write();
        lock (_writing)
        {
            _closed = true;
        }
    }

    private void Write()
    {
        lock (_writing)
        {
            if (_closed || Interlocked.Exchange(ref _newest, null) is not { } self)
            {
                return;
            }

            try
            {
                NodeIdentity.Save(directory, node, self.Generation, self.Incarnation);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                LogNotKept(logger, exception.Message);
            }
        }
    }

    [LoggerMessage(2031, LogLevel.Warning, "Could not store the incarnation for the next start: {Problem}")]
    private static partial void LogNotKept(ILogger logger, string problem);
}
