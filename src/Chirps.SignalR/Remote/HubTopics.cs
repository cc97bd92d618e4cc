using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Chirps.SignalR.Remote;

/// <summary>The topics of a hub. A name can be any text, so its topic has its hash. Frames have the name itself, so a collision only costs traffic.</summary>
internal sealed class HubTopics(string? application, Type hub)
{
    private const int LabelLengthMax = 32;

    /// <summary>The topic of all instances. Unlike its full name, the text of a generic type has no versions of assemblies.</summary>
    public string Hub { get; } = $"signalr.{string.Concat(hub.Name.Where(char.IsAsciiLetterOrDigit).Take(LabelLengthMax))}-{HashOf($"{application}/{hub}"):x16}";

    public string Of(FrameKind kind, string name) => kind switch
    {
        FrameKind.ToGroup => $"{Hub}.g{HashOf(name):x16}",
        FrameKind.ToUser => $"{Hub}.u{HashOf(name):x16}",
        _ => Hub,
    };

    private static ulong HashOf(string name) => XxHash3.HashToUInt64(MemoryMarshal.AsBytes(name.AsSpan()));
}
