using System.Text;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Options by text key. They are encoded like user headers, in the ascending order that 0.12 servers use.</summary>
internal sealed class OptionList
{
    private readonly SortedDictionary<string, (HeaderKind Kind, byte[] Value)> _options = new(StringComparer.Ordinal);

    /// <summary>The keys, in ascending order.</summary>
    public IEnumerable<string> Keys => _options.Keys;

    /// <summary>Reads well-formed options.</summary>
    /// <returns><see langword="false"/> if a key is not text or occurs twice.</returns>
    public static bool TryRead(ReadOnlySpan<byte> encoded, out OptionList options)
    {
        options = new OptionList();
        foreach (var option in new UserHeaders(encoded))
        {
            if (option.KeyKind != HeaderKind.Text || !options._options.TryAdd(Encoding.UTF8.GetString(option.Key), (option.ValueKind, option.Value.ToArray())))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns a copy of the list.</summary>
    public OptionList Copy()
    {
        var copy = new OptionList();
        foreach (var (key, option) in _options)
        {
            copy._options.Add(key, option);
        }

        return copy;
    }

    /// <summary>Whether the list has an option with this key.</summary>
    public bool Contains(string key) => _options.ContainsKey(key);

    /// <summary>Sets an option.</summary>
    public void Set(string key, HeaderKind kind, byte[] value) => _options[key] = (kind, value);

    /// <summary>Sets an option to a number.</summary>
    public void Set(string key, ulong value) => Set(key, HeaderKind.Unsigned64, BitConverter.GetBytes(value));

    /// <summary>Sets an option to text.</summary>
    public void Set(string key, string value) => Set(key, HeaderKind.Text, Encoding.UTF8.GetBytes(value));

    /// <summary>Removes an option and returns its value.</summary>
    public bool Remove(string key, out HeaderKind kind, out byte[] value)
    {
        var found = _options.Remove(key, out var option);
        (kind, value) = found ? option : (default, []);
        return found;
    }

    /// <summary>Removes a numeric option and returns its value, or 0 if there is none.</summary>
    public ulong RemoveNumber(string key) => Remove(key, out var kind, out var value) && kind == HeaderKind.Unsigned64 ? BitConverter.ToUInt64(value) : 0;

    /// <summary>Encodes the options.</summary>
    public byte[] ToArray()
    {
        using var buffer = new WireBuffer();
        foreach (var (key, (kind, value)) in _options)
        {
            buffer.WriteByte((byte)HeaderKind.Text);
            buffer.WriteLongText(key);
            buffer.WriteByte((byte)kind);
            buffer.WriteLongBytes(value);
        }

        return buffer.Span.ToArray();
    }
}
