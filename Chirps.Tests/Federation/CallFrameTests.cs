using System.Buffers;
using System.Text;
using Chirps.Grains.Federation;

namespace Chirps.Tests.Federation;

/// <summary>The frames of calls between clusters.</summary>
public sealed class CallFrameTests
{
    [Fact]
    public void Frames_survive_a_round_trip()
    {
        using var message = new PooledBytes();
        using var body = new PooledBytes();
        CallBody.Begin(body, wantsLocation: true, "method"u8, "all"u8, "order"u8, "42"u8);
        CallBody.WriteContext(body, "context"u8);
        body.Write("arguments"u8);
        message.Write(CallFrame.Prefix("us"u8));
        CallFrame.Write(message, CallFrameKind.Call, 7, body.Written.Span);
        CallFrame.Write(message, CallFrameKind.Cancel, 8, default);

        var rest = message.Written.Span;
        Assert.True(CallFrame.TryBegin(ref rest, out var cluster));
        Assert.True(CallFrame.TryRead(ref rest, out var frame));
        Assert.True(CallBody.TryRead(frame.Body, out var call));
        Assert.Equal(
            "us Call 7 True method all order 42 context arguments",
            $"{Text(cluster)} {frame.Kind} {frame.Number} {call.WantsLocation} {Text(call.Method)} "
                + $"{Text(call.Enumerated)} {Text(call.GrainType)} {Text(call.Key)} {Text(call.Context)} {Text(call.Arguments)}");
        Assert.True(CallFrame.TryRead(ref rest, out frame));
        Assert.Equal((CallFrameKind.Cancel, 8ul, 0), (frame.Kind, frame.Number, frame.Body.Length));
        Assert.False(CallFrame.TryRead(ref rest, out _));
    }

    /// <summary>Truncated messages, and messages with any changed byte, must not throw.</summary>
    [Fact]
    public void Broken_messages_are_ignored()
    {
        using var message = new PooledBytes();
        using var body = new PooledBytes();
        CallBody.Begin(body, wantsLocation: false, "method"u8, default, "order"u8, "42"u8);
        CallBody.WriteContext(body, default);
        message.Write(CallFrame.Prefix("us"u8));
        CallFrame.Write(message, CallFrameKind.Call, 7, body.Written.Span);
        var whole = message.Written.ToArray();

        for (var length = 0; length < whole.Length; length++)
        {
            Read(whole.AsSpan(0, length));
            foreach (byte value in (byte[])[0, 1, 0x7F, 0x80, 0xFF])
            {
                var changed = whole.ToArray();
                changed[length] = value;
                Read(changed);
            }
        }
    }

    private static void Read(ReadOnlySpan<byte> message)
    {
        if (CallFrame.TryBegin(ref message, out _))
        {
            while (CallFrame.TryRead(ref message, out var frame))
            {
                _ = CallBody.TryRead(frame.Body, out _);
                _ = CallRefusal.Read(frame.Body);
                _ = CallError.Read(frame.Body);
            }
        }
    }

    private static string Text(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(bytes);
}
