using System.Net.Quic;
using NetStream = System.Net.Quic.QuicStream;

namespace Chirps.Quic.SystemQuic;

/// <content>Datagrams, each sent as a short unidirectional stream. On the loop.</content>
internal sealed partial class SystemConnection
{
    /// <summary>The largest datagram. It fits into one packet on any path (RFC 9000 section 14), as owners expect of datagrams.</summary>
    internal const int DatagramBytesMax = 1200;

    /// <summary>Maximum datagrams of one connection in flight. More wait in the queue, which drops its oldest one when it is full.</summary>
    internal const int DatagramStreamsMax = 64;

    private int _datagramsPosted;
    private int _datagramsInFlight;
    private long _datagramsSent;
    private long _datagramsReceived;

    private void SendDatagrams()
    {
        // Cleared before the queues are read: a datagram added after that posts this method again.
        Volatile.Write(ref _datagramsPosted, 0);
        Interlocked.MemoryBarrier();
        while (!HasEnded && _datagramsInFlight < DatagramStreamsMax && TryTake(out var datagram))
        {
            _datagramsInFlight++;
            _ = SendDatagramAsync(datagram);
        }
    }

    private bool TryTake(out byte[] datagram)
    {
        var queue = ProbeQueue.IsEmpty ? DataQueue : ProbeQueue;
        if (queue.Peek() is { } next)
        {
            datagram = next.Buffer[..next.Length];
            queue.Pop();
            return true;
        }

        datagram = [];
        return false;
    }

    private async Task SendDatagramAsync(byte[] datagram)
    {
        try
        {
            var net = await _net!.OpenOutboundStreamAsync(QuicStreamType.Unidirectional).ConfigureAwait(true);
            await using (net.ConfigureAwait(true))
            {
                await net.WriteAsync(datagram, completeWrites: true).ConfigureAwait(true);
                Interlocked.Increment(ref _datagramsSent);
                CountSent(datagram.Length);
            }
        }
        catch (Exception e) when (IsExpected(e) || e is InvalidOperationException)
        {
            // A datagram may be lost. If the connection has ended, AcceptStreamsAsync reports it.
        }

        _datagramsInFlight--;
        SendDatagrams();
    }

    private async Task ReceiveDatagramAsync(NetStream net)
    {
        var buffer = new byte[DatagramBytesMax + 1];
        var length = 0;
        try
        {
            await using (net.ConfigureAwait(true))
            {
                length = await net.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false).ConfigureAwait(true);
            }
        }
        catch (Exception e) when (IsExpected(e))
        {
            return; // the sender has aborted it: lost
        }

        if (length is 0 or > DatagramBytesMax || IsEnding)
        {
            return;
        }

        Interlocked.Increment(ref _datagramsReceived);
        CountReceived(length);
        InvokeHandler((handler, connection) => handler.DatagramReceived(connection, buffer.AsSpan(0, length)));
    }
}
