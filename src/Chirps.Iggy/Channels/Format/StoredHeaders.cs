using System.Buffers;
using System.Globalization;
using System.Text;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Format;

/// <summary>Converts the headers that a program has set to user headers of Iggy and back. Each has the key <c>chirps.header.NAME</c>, so other clients show it, and older nodes ignore it.</summary>
/// <remarks>Iggy allows values of 1 to 255 bytes. A longer one continues under <c>chirps.header.NAME/2</c> and so on, and an empty one is the raw byte 0.</remarks>
internal static class StoredHeaders
{
    private const string Prefix = "chirps.header.";
    private const char PartSeparator = '/';

    private static ReadOnlySpan<byte> Utf8Prefix => "chirps.header."u8;

    /// <summary>Adds the headers of a valid <see cref="HeaderBlock"/>, which may be empty.</summary>
    public static void AddTo(UserHeadersBuilder stored, ReadOnlySpan<byte> block)
    {
        while (HeaderBlock.TryTake(ref block, out var utf8Name, out var value))
        {
            var name = Encoding.UTF8.GetString(utf8Name);
            if (value.IsEmpty)
            {
                stored.Add(Prefix + name, HeaderKind.Raw, [0]);
            }

            AddText(stored, Prefix + name, value);
        }
    }

    /// <summary>Adds valid UTF-8 of any length, in parts.</summary>
    public static void AddText(UserHeadersBuilder stored, string key, ReadOnlySpan<byte> value)
    {
        for (var part = 1; !value.IsEmpty; part++)
        {
            var length = PartLength(value);
            stored.Add(KeyOf(key, part), HeaderKind.Text, value[..length]);
            value = value[length..];
        }
    }

    /// <summary>Returns the headers as a <see cref="HeaderBlock"/>; <see langword="null"/> if there are none.</summary>
    /// <param name="stored">The user headers.</param>
    /// <param name="invalid">Unless it has a value, gets one if another program has written headers that break the rules of a block. Those are left out.</param>
    public static byte[]? Read(ReadOnlySpan<byte> stored, ref string? invalid)
    {
        if (stored.IndexOf(Utf8Prefix) < 0)
        {
            return null;
        }

        var headers = new List<KeyValuePair<string, string>>();
        var bytesLeft = HeaderBlock.TextBytesMax;
        foreach (var header in new UserHeaders(stored))
        {
            if (!header.Key.StartsWith(Utf8Prefix) || header.Key.Contains((byte)PartSeparator))
            {
                continue;
            }

            var utf8Name = header.Key[Utf8Prefix.Length..];
            var name = Encoding.UTF8.GetString(utf8Name);
            var value = header switch
            {
                _ when headers.Count == HeaderBlock.CountMax || !HeaderBlock.IsName(utf8Name) => null,
                { ValueKind: HeaderKind.Text } => ReadText(stored, Prefix + name, header.Value, bytesLeft),
                { ValueKind: HeaderKind.Raw, Value: [0] } => "",
                _ => null,
            };
            var bytes = utf8Name.Length + Encoding.UTF8.GetByteCount(value ?? "");
            if (value is null || bytes > bytesLeft || Contains(headers, name))
            {
                invalid ??= Prefix + "NAME";
                continue;
            }

            bytesLeft -= bytes;
            headers.Add(new(name, value));
        }

        return HeaderBlock.Encode([.. headers]);
    }

    /// <summary>Joins the parts of a value. They are searched by key, because other clients may not preserve the order.</summary>
    public static string ReadText(ReadOnlySpan<byte> stored, string key, ReadOnlySpan<byte> first, int lengthMax)
    {
        var value = Encoding.UTF8.GetString(first);
        var last = first;
        for (var part = 2; IsFull(last) && value.Length <= lengthMax && UserHeaders.TryFind(stored, Encoding.UTF8.GetBytes(KeyOf(key, part)), out var next); part++)
        {
            value += next.Text;
            last = next.Value;
        }

        return value;
    }

    private static bool Contains(List<KeyValuePair<string, string>> headers, string name) => headers.Exists(one => one.Key == name);

    private static string KeyOf(string key, int part) => part == 1 ? key : string.Create(CultureInfo.InvariantCulture, $"{key}{PartSeparator}{part}");

    /// <summary>Returns the length of the next part of a value. It ends between two characters, because Iggy's text must be valid UTF-8.</summary>
    private static int PartLength(ReadOnlySpan<byte> value)
    {
        var length = Math.Min(value.Length, IggyLimits.NameBytesMax);
        while (Rune.DecodeLastFromUtf8(value[..length], out _, out _) != OperationStatus.Done)
        {
            length--;
        }

        return length;
    }

    /// <summary>Whether another part may follow this one: the next character, of up to 4 bytes, may not have fitted.</summary>
    private static bool IsFull(ReadOnlySpan<byte> part) => part.Length > IggyLimits.NameBytesMax - 4;
}
