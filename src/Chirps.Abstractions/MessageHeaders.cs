using System.Buffers;
using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json.Serialization;

namespace Chirps;

/// <summary>Named texts that travel with a message, beside its payload: <c>new() { ["tenant"] = "42" }</c>. Immutable, so one instance can serve many messages.</summary>
/// <remarks>
/// A name has 1 to <see cref="NameLengthMax"/> characters of <c>A-Z a-z 0-9 . _ -</c>, and is case-sensitive. A value is any text, and may be empty. A message has at most
/// <see cref="CountMax"/> headers, with <see cref="BytesMax"/> bytes of UTF-8 in their names and values.
/// </remarks>
[GenerateSerializer, Immutable, Alias("Chirps.MessageHeaders"), JsonConverter(typeof(MessageHeadersJson))]
[SuppressMessage("Naming", "CA1710", Justification = "Named like HttpHeaders and NatsHeaders.")]
public sealed class MessageHeaders : IReadOnlyDictionary<string, string>, IEquatable<MessageHeaders>
{
    /// <summary>The maximum number of headers of a message.</summary>
    public const int CountMax = 64;

    /// <summary>The maximum length of a name, in characters.</summary>
    public const int NameLengthMax = 128;

    /// <summary>The maximum size of all names and values together, in bytes of UTF-8.</summary>
    public const int BytesMax = 8192;

    private static readonly SearchValues<char> _nameCharacters = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");

    // Replaced only while the object is initialized.
    [Id(0)]
    private KeyValuePair<string, string>[] _headers = [];

    /// <summary>Creates an instance without headers, to be filled by an object initializer.</summary>
    public MessageHeaders()
    {
    }

    /// <summary>Copies headers. An object initializer can add or replace some.</summary>
    /// <param name="headers">The names and values. If a name is repeated, its last value counts.</param>
    /// <exception cref="ArgumentException">A name is not valid, or the headers exceed a limit.</exception>
    public MessageHeaders(IEnumerable<KeyValuePair<string, string>> headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        foreach (var (name, value) in headers)
        {
            this[name] = value;
        }
    }

    /// <summary>No headers.</summary>
    public static MessageHeaders Empty { get; } = new();

    /// <summary>The number of headers.</summary>
    public int Count => _headers.Length;

    /// <summary>The names.</summary>
    public IEnumerable<string> Keys => _headers.Select(static header => header.Key);

    /// <summary>The values.</summary>
    public IEnumerable<string> Values => _headers.Select(static header => header.Value);

    /// <summary>The size of all names and values, in bytes of UTF-8.</summary>
    internal int Bytes => Count == 0 ? 0 : (int)Math.Min(int.MaxValue, _headers.Sum(static header => header.Key.Length + (long)Encoding.UTF8.GetByteCount(header.Value)));

    internal ReadOnlySpan<KeyValuePair<string, string>> Span => _headers;

    /// <summary>The value of a header. For one that may be missing, use <see cref="TryGetValue"/> or <c>GetValueOrDefault</c>.</summary>
    /// <param name="key">The name.</param>
    /// <exception cref="KeyNotFoundException">The header is read, and is missing.</exception>
    /// <exception cref="ArgumentException">The header is set, and its name is not valid or the headers exceed a limit.</exception>
    public string this[string key]
    {
        get => TryGetValue(key, out var value) ? value : throw new KeyNotFoundException($"The message has no header '{key}'.");
        init
        {
            ArgumentNullException.ThrowIfNull(key);
            if (key.Length is 0 or > NameLengthMax || key.AsSpan().ContainsAnyExcept(_nameCharacters))
            {
                throw new ArgumentException($"'{key}' is not a valid name of a header: use 1 to {NameLengthMax} characters from A-Z a-z 0-9 . _ -");
            }

            var header = KeyValuePair.Create(key, value ?? throw new ArgumentNullException(nameof(value), $"The header '{key}' has no value."));
            var index = IndexOf(key);
            _headers = index < 0 ? [.. _headers, header] : [.. Span[..index], header, .. Span[(index + 1)..]];
            CheckLimits();
        }
    }

    /// <summary>Returns whether there is a header of this name.</summary>
    public bool ContainsKey(string key) => IndexOf(key) >= 0;

    /// <summary>Reads a header.</summary>
    /// <returns><see langword="false"/> if there is none of this name.</returns>
    public bool TryGetValue(string key, [MaybeNullWhen(false)] out string value)
    {
        var index = IndexOf(key);
        value = index < 0 ? null : _headers[index].Value;
        return index >= 0;
    }

    /// <inheritdoc />
    public IEnumerator<KeyValuePair<string, string>> GetEnumerator() => _headers.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Returns whether both have the same names and values, in any order.</summary>
    public bool Equals(MessageHeaders? other) => other?.Count == Count && _headers.All(header => other.TryGetValue(header.Key, out var value) && value == header.Value);

    /// <inheritdoc />
    public override bool Equals(object? obj) => Equals(obj as MessageHeaders);

    /// <inheritdoc />
    public override int GetHashCode() => _headers.Aggregate(0, static (hash, header) => hash ^ HashCode.Combine(header.Key, header.Value));

    /// <summary>Returns a text such as <c>tenant=42, user=ada</c>.</summary>
    public override string ToString() => string.Join(", ", _headers.Select(static header => $"{header.Key}={header.Value}"));

    /// <summary>Takes over headers that are known to be valid.</summary>
    internal static MessageHeaders FromValid(KeyValuePair<string, string>[] headers) => new() { _headers = headers };

    /// <summary>Returns <see langword="null"/> for no headers, so that messages without headers are equal, however they were created.</summary>
    internal static MessageHeaders? NullIfEmpty(MessageHeaders? headers) => headers is { Count: > 0 } ? headers : null;

    private int IndexOf(string name)
    {
        var index = _headers.Length - 1;
        while (index >= 0 && _headers[index].Key != name)
        {
            index--;
        }

        return index;
    }

    private void CheckLimits()
    {
        if (Count > CountMax)
        {
            throw new ArgumentException($"A message has at most {CountMax} headers.");
        }

        if (Bytes > BytesMax)
        {
            throw new ArgumentException($"The names and values of the headers have {Bytes} bytes of UTF-8; the limit is {BytesMax}.");
        }
    }
}
