using System.Buffers.Binary;

namespace Chirps.Grains.Federation;

/// <summary>The body of a call. The fields needed for authorization precede the arguments, so that a call can be refused before its arguments are read.</summary>
internal readonly ref struct CallBody
{
    private const byte WantsLocationFlag = 1;

    /// <summary>Whether the caller asks for the node that hosts the grain.</summary>
    public bool WantsLocation { get; private init; }

    /// <summary>The name of Orleans' request class, which identifies interface and method.</summary>
    public ReadOnlySpan<byte> Method { get; private init; }

    /// <summary>If the call starts an async enumerable, the method that returns it; otherwise empty.</summary>
    public ReadOnlySpan<byte> Enumerated { get; private init; }

    /// <summary>The type of the grain in the called cluster, or <c>?INTERFACE</c>.</summary>
    public ReadOnlySpan<byte> GrainType { get; private init; }

    /// <summary>The key of the grain.</summary>
    public ReadOnlySpan<byte> Key { get; private init; }

    /// <summary>The caller's <see cref="RequestContext"/>, serialized by Orleans as a dictionary; empty if it has no values.</summary>
    public ReadOnlySpan<byte> Context { get; private init; }

    /// <summary>The request, serialized by Orleans without the name of its class.</summary>
    public ReadOnlySpan<byte> Arguments { get; private init; }

    /// <summary>Writes the fields before the context.</summary>
    /// <exception cref="ArgumentException">The key is too long.</exception>
    public static void Begin(PooledBytes output, bool wantsLocation, ReadOnlySpan<byte> method, ReadOnlySpan<byte> enumerated, ReadOnlySpan<byte> grainType, ReadOnlySpan<byte> key)
    {
        output.GetSpan(1)[0] = wantsLocation ? WantsLocationFlag : (byte)0;
        output.Advance(1);
        WriteText(output, method);
        WriteText(output, enumerated);
        WriteText(output, grainType);
        WriteText(output, key);
    }

    /// <summary>Writes the context. The arguments follow and extend to the end of the body.</summary>
    public static void WriteContext(PooledBytes output, ReadOnlySpan<byte> context)
    {
        var span = output.GetSpan(4 + context.Length);
        BinaryPrimitives.WriteInt32BigEndian(span, context.Length);
        context.CopyTo(span[4..]);
        output.Advance(4 + context.Length);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out CallBody call)
    {
        call = default;
        if (body.IsEmpty)
        {
            return false;
        }

        var rest = body[1..];
        if (!TryReadText(ref rest, out var method) || !TryReadText(ref rest, out var enumerated) || !TryReadText(ref rest, out var grainType) || !TryReadText(ref rest, out var key)
            || !BinaryPrimitives.TryReadInt32BigEndian(rest, out var length) || length < 0 || length > rest.Length - 4)
        {
            return false;
        }

        call = new CallBody
        {
            WantsLocation = (body[0] & WantsLocationFlag) != 0,
            Method = method,
            Enumerated = enumerated,
            GrainType = grainType,
            Key = key,
            Context = rest.Slice(4, length),
            Arguments = rest[(4 + length)..],
        };
        return true;
    }

    /// <summary>Writes a text after its length in 2 bytes.</summary>
    public static void WriteText(PooledBytes output, ReadOnlySpan<byte> text)
    {
        if (text.Length > ushort.MaxValue)
        {
            throw new ArgumentException($"The grain key has {text.Length} bytes. Calls to other clusters support keys of up to {ushort.MaxValue} bytes.");
        }

        var span = output.GetSpan(2 + text.Length);
        BinaryPrimitives.WriteUInt16BigEndian(span, (ushort)text.Length);
        text.CopyTo(span[2..]);
        output.Advance(2 + text.Length);
    }

    public static bool TryReadText(scoped ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> text)
    {
        text = default;
        if (!BinaryPrimitives.TryReadUInt16BigEndian(rest, out var length) || length > rest.Length - 2)
        {
            return false;
        }

        text = rest.Slice(2, length);
        rest = rest[(2 + length)..];
        return true;
    }
}
