using System.Net.Quic;
using NetStream = System.Net.Quic.QuicStream;

namespace Chirps.Quic.SystemQuic;

/// <content>Opening, accepting and ending streams. On the loop.</content>
internal sealed partial class SystemConnection
{
    private readonly Queue<SystemStream> _opening = new();
    private readonly HashSet<SystemStream> _streams = [];
    private readonly List<SystemStream> _awaitingCredit = [];
    private bool _isOpening;

    /// <summary>Received bytes of all streams for which the peer has not got credit back.</summary>
    internal long Uncredited { get; private set; }

    /// <summary>Bytes that may be read before the owner returns credit.</summary>
    internal int CreditLeft => (int)Math.Max(0, Options.ConnectionWindowBytes - Uncredited);

    internal int StreamWindow => Options.StreamWindowBytes;

    /// <summary>Counts bytes received (positive) or credited (negative), and wakes the streams that wait for credit.</summary>
    internal void ChangeUncredited(long bytes)
    {
        Uncredited += bytes;
        if (bytes >= 0 || _awaitingCredit.Count == 0)
        {
            return;
        }

        SystemStream[] waiting = [.. _awaitingCredit];
        _awaitingCredit.Clear();
        foreach (var stream in waiting)
        {
            stream.CreditCame();
        }
    }

    /// <summary>Wakes the stream when there is credit again.</summary>
    internal void AwaitCredit(SystemStream stream) => _awaitingCredit.Add(stream);

    /// <summary>Removes a stream that has ended.</summary>
    internal void Remove(SystemStream stream)
    {
        _streams.Remove(stream);
        _awaitingCredit.Remove(stream);
        ReportClosed(stream);
    }

    private void OpenWaiting()
    {
        if (!_isOpening && WasConnected && !HasEnded)
        {
            _ = OpenWaitingAsync();
        }
    }

    /// <summary>Opens the waiting streams in order. The library waits for the peer's limit.</summary>
    private async Task OpenWaitingAsync()
    {
        _isOpening = true;
        try
        {
            // A stream stays in the queue until it is open, so that it is closed if the connection ends meanwhile.
            while (!HasEnded && TryPeekOpening(out var stream))
            {
                var net = await _net!.OpenOutboundStreamAsync(QuicStreamType.Bidirectional).ConfigureAwait(true);
                if (HasEnded)
                {
                    await net.DisposeAsync().ConfigureAwait(true);
                    return;
                }

                lock (_opening)
                {
                    _opening.Dequeue();
                }

                _streams.Add(stream);
                stream.Begin(net);
            }
        }
        catch (Exception e) when (IsExpected(e))
        {
            EndBy(e);
        }
        finally
        {
            _isOpening = false;
        }
    }

    private bool TryPeekOpening(out SystemStream stream)
    {
        lock (_opening)
        {
            return _opening.TryPeek(out stream!);
        }
    }

    private async Task AcceptStreamsAsync()
    {
        try
        {
            while (true)
            {
                var net = await _net!.AcceptInboundStreamAsync().ConfigureAwait(true);
                if (HasEnded)
                {
                    await net.DisposeAsync().ConfigureAwait(true);
                    return;
                }

                if (net.CanWrite)
                {
                    AcceptStream(net);
                }
                else
                {
                    _ = ReceiveDatagramAsync(net);
                }
            }
        }
        catch (Exception e) when (IsExpected(e))
        {
            EndBy(e);
        }
    }

    private void AcceptStream(NetStream net)
    {
        var stream = new SystemStream(this, SystemStream.DefaultPriority, Options.StreamSendLimitBytes);
        _streams.Add(stream);
        if (!IsEnding)
        {
            InvokeHandler((handler, _) => handler.StreamOpened(stream));
        }

        stream.Begin(net);
    }

    /// <summary>Reports every stream as closed when the connection ends.</summary>
    protected override void EndStreams()
    {
        SystemStream[] waiting;
        lock (_opening)
        {
            waiting = [.. _opening];
            _opening.Clear();
        }

        foreach (var stream in _streams.ToArray().Concat(waiting))
        {
            ReportClosed(stream);
        }
    }

    private void ReportClosed(SystemStream stream)
    {
        if (stream.TryClose())
        {
            InvokeHandler((handler, _) => handler.StreamClosed(stream));
        }
    }

    private async Task DisposeStreamsAsync()
    {
        foreach (var stream in _streams.ToArray())
        {
            await stream.DisposeAsync().ConfigureAwait(true);
        }

        _streams.Clear();
        if (_control != null)
        {
            await _control.DisposeAsync().ConfigureAwait(true);
        }
    }
}
