using System.Diagnostics;
using Chirps.Engine.Messaging;
using Chirps.Node.Tracing;

namespace Chirps.Node.Links;

/// <summary>A Control message that is ready for the lanes. The work for it is done once, however many peers get a copy.</summary>
internal readonly ref struct ControlMessage
{
    /// <summary>The settings of the caller. A reference, because they are too large to copy for each message.</summary>
    public readonly ref readonly SendSettings Settings;

    /// <param name="payload">The payload.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="topicBuffer">Room for <see cref="FrameCodec.TopicBytesMax"/> bytes.</param>
    /// <param name="settings">The settings of the caller.</param>
    /// <param name="defaults">The settings of the node.</param>
    /// <param name="isTraced">Whether the message continues the current trace.</param>
    /// <param name="broadcastId">The id of all copies, if the message goes to several members.</param>
    /// <exception cref="ArgumentException">The topic is not valid.</exception>
    public ControlMessage(ReadOnlyMemory<byte> payload, string topic, Span<byte> topicBuffer, in SendSettings settings, LinkSettings defaults, bool isTraced = false, Guid? broadcastId = null)
    {
        // Memory that was disposed of throws here, and not in a lane, which could then not settle the send.
        _ = payload.Span;
        Payload = payload;
        Topic = topic;
        EncodedTopic = Topics.Encode(topic, topicBuffer);
        Settings = ref settings;
        Trace = isTraced ? MeshTracing.Current : settings.Trace;
        BroadcastId = broadcastId ?? settings.BroadcastId;
        Lane = settings.Lane ?? MessageLanes.OfTopic(topic, defaults.DataLanes);
        Started = Stopwatch.GetTimestamp();
        var ticks = Math.Max(0, (settings.Deadline ?? defaults.Limits.ControlDeadline).TotalSeconds) * Stopwatch.Frequency;
        Deadline = ticks < long.MaxValue - Started ? Started + (long)ticks : long.MaxValue;
    }

    public ReadOnlyMemory<byte> Payload { get; }

    public string Topic { get; }

    public ReadOnlySpan<byte> EncodedTopic { get; }

    public TraceContext Trace { get; }

    public Guid? BroadcastId { get; }

    public int Lane { get; }

    /// <summary>When the send started, in <see cref="Stopwatch"/> ticks.</summary>
    public long Started { get; }

    /// <summary>When the send must be settled, in <see cref="Stopwatch"/> ticks.</summary>
    public long Deadline { get; }

    /// <summary>Whether the deadline may pass before the next tick of an idle node. Other sends are usually settled by then, and need no timer.</summary>
    public bool IsDueSoon => Deadline - Started <= NodeTicker.IdleSeconds * Stopwatch.Frequency;
}
