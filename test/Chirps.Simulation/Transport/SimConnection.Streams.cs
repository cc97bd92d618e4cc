namespace Chirps.Simulation.Transport;

/// <content>The streams of both sides.</content>
internal sealed partial class SimConnection
{
    private readonly Queue<SimStream> _opening = new();
    private readonly SortedDictionary<long, SimStream> _streams = [];
    private long _opened;
    private int _streamsLeft;
    private long _lastTheirs = -1;

    /// <summary>The bytes that the other side still accepts on all streams together.</summary>
    internal long SendCredit { get; private set; }

    internal bool HasEnded => _ended;

    internal int PeerStreamWindow => _other!.Options.StreamWindowBytes;

    internal void UseCredit(int bytes) => SendCredit -= bytes;

    /// <summary>Returns credit for the received bytes of a stream to the other side.</summary>
    internal void ReturnCredit(long id, long bytes) => Send(sender =>
    {
        sender.SendCredit += bytes;
        sender.Find(id)?.AddCredit(bytes);
        foreach (var stream in sender._streams.Values.ToArray())
        {
            stream.SendWaiting();
        }
    });

    internal SimStream? Find(long id) => _streams.GetValueOrDefault(id);

    /// <summary>Returns the stream that a message from the other side belongs to. The first message opens it.</summary>
    internal SimStream? Receiving(long id)
    {
        // The lowest bit tells which side opened the stream: 0 for the dialing side (RFC 9000, section 2.1).
        // Ids only increase, so data that arrives for an ended stream must not open it again.
        var isTheirs = (id & 1) == (IsOutgoing ? 1 : 0);
        if (_streams.TryGetValue(id, out var known) || !isTheirs || id <= _lastTheirs)
        {
            return known;
        }

        _lastTheirs = id;
        var stream = new SimStream(this, SimStream.DefaultPriority, Options.StreamSendLimitBytes);
        _streams.Add(id, stream);
        stream.Begin(id);
        Notify(handler => handler.StreamOpened(stream));
        return stream;
    }

    /// <summary>Removes a stream that has ended on this side.</summary>
    internal void Remove(SimStream stream)
    {
        if (_streams.Remove(stream.Id) && (stream.Id & 1) == (IsOutgoing ? 1 : 0))
        {
            Send(opener =>
            {
                opener._streamsLeft++;
                opener.OpenWaiting();
            });
        }

        ReportClosed(stream);
    }

    private void OpenWaiting()
    {
        while (_connectedReported && !_ended && _streamsLeft > 0 && _opening.TryDequeue(out var stream))
        {
            _streamsLeft--;
            var id = (_opened++ * 4) + (IsOutgoing ? 0 : 1); // RFC 9000 section 2.1
            _streams.Add(id, stream);
            stream.Begin(id);
        }
    }

    private void CloseAllStreams()
    {
        foreach (var stream in _streams.Values.Concat(_opening).ToArray())
        {
            ReportClosed(stream);
        }

        _streams.Clear();
        _opening.Clear();
    }

    private void ReportClosed(SimStream stream)
    {
        if (stream.TryClose())
        {
            Notify(handler => handler.StreamClosed(stream));
        }
    }
}
