using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>How a readable message differs from the type that it is read as.</summary>
[Flags]
internal enum Mismatch
{
    None = 0,

    /// <summary>The message has a member that the type does not keep.</summary>
    Dropped = 1,

    /// <summary>The message lacks a constructor parameter, or is <c>{}</c> for a type that never writes that.</summary>
    Missing = 2,
}

/// <summary>Compares the members of a message, which the serializer has accepted, with those of its type.</summary>
internal ref struct ShapeComparison
{
    // The names come from a peer, and go into the log.
    private const int DifferencesMax = 16;
    private const int NameBytesMax = 64;
    private const int StackMembersMax = 64;

    private readonly List<string>? _differences;
    private Utf8JsonReader _reader;
    private Mismatch _mismatch;

    private ShapeComparison(ReadOnlySpan<byte> json, List<string>? differences)
    {
        _reader = new Utf8JsonReader(json, new JsonReaderOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip, MaxDepth = int.MaxValue });
        _reader.Read();
        _differences = differences;
    }

    /// <exception cref="JsonException">The message and the type have members, and share none, or the message names a sibling of the type.</exception>
    public static Mismatch Compare(ReadOnlySpan<byte> json, ExpectedShape? shape)
    {
        var comparison = new ShapeComparison(json, differences: null);
        comparison.CompareValue(shape, mustShare: true);
        return comparison._mismatch;
    }

    /// <summary>Names the differences that <see cref="Compare"/> finds.</summary>
    public static string Describe(ReadOnlySpan<byte> json, ExpectedShape? shape)
    {
        var differences = new List<string>();
        new ShapeComparison(json, differences).CompareValue(shape, mustShare: false);
        return string.Join(", ", differences);
    }

    private void CompareValue(ExpectedShape? shape, bool mustShare)
    {
        switch (shape?.Contract.Kind, _reader.TokenType)
        {
            case (JsonTypeInfoKind.Object, JsonTokenType.StartObject):
                CompareObject(shape!, mustShare);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonTokenType.StartArray):
                while (_reader.Read() && _reader.TokenType != JsonTokenType.EndArray)
                {
                    CompareValue(shape!.Items.Value, mustShare);
                }

                break;
            case (JsonTypeInfoKind.Dictionary or JsonTypeInfoKind.Enumerable, JsonTokenType.StartObject):
                // A list with metadata is an object, and has its items in $values.
                var values = shape!.Contract.Kind == JsonTypeInfoKind.Dictionary ? shape.Items.Value : shape;
                while (NextMember(ref _reader))
                {
                    _reader.Read();
                    CompareValue(values, mustShare);
                }

                break;
            case (JsonTypeInfoKind.Union, JsonTokenType.StartObject or JsonTokenType.StartArray):
                CompareValue(shape!.CaseFor(isArray: _reader.TokenType == JsonTokenType.StartArray), mustShare);
                break;
            default:
                _reader.Skip();
                break;
        }
    }

    private void CompareObject(ExpectedShape declared, bool mustShare)
    {
        var named = NamedByDiscriminator(declared);
        var shape = named ?? declared;
        var members = shape.Members;
        var isPresent = members.Length <= StackMembersMax ? stackalloc bool[StackMembersMax] : new bool[members.Length];
        var (index, hasUnknown, isReference, isEmpty) = (-1, false, false, true);
        while (NextMember(ref _reader))
        {
            isEmpty = false;
            index = IndexOfMember(shape, likely: index + 1);
            if (index >= 0)
            {
                isPresent[index] = true;
                if (members[index].IsDropped)
                {
                    Note(Mismatch.Dropped, shape, "cannot set", _reader.ValueSpan);
                }

                _reader.Read();
                CompareValue(members[index].Shape.Value, mustShare: false);
                continue;
            }

            var isDiscriminator = declared.DiscriminatorName is { } name && _reader.ValueTextEquals(name);
            if (isDiscriminator && named is null)
            {
                _reader.Read();
                RefuseSibling(declared);
                Note(Mismatch.Dropped, shape, "is not the type", _reader.ValueSpan);
            }
            else if (_reader.ValueSpan is [(byte)'$', ..])
            {
                isReference |= shape.Contract.Options.ReferenceHandler is not null && _reader.ValueTextEquals("$ref"u8);
            }
            else if (!isDiscriminator && !shape.AcceptsAnyMember)
            {
                hasUnknown = true;
                Note(Mismatch.Dropped, shape, "has no member", _reader.ValueSpan);
            }

            _reader.Skip();
        }

        if (mustShare && hasUnknown && named is null && members.Length > 0 && !isPresent.Contains(true))
        {
            throw new JsonException($"The message is of another type: it has none of the members of {shape.Contract.Type} ({string.Join(", ", members.Select(static member => member.Name))}).");
        }

        for (index = 0; index < members.Length && !isReference; index++)
        {
            if ((members[index].IsNeeded && !isPresent[index]) || (isEmpty && members[index].IsExpected))
            {
                Note(Mismatch.Missing, shape, "gets no value for", members[index].Utf8Name);
            }
        }
    }

    private void RefuseSibling(ExpectedShape declared)
    {
        foreach (var sibling in declared.Siblings)
        {
            if (sibling.IsAt(ref _reader))
            {
                throw new JsonException($"The message is of another type: it has {Encoding.UTF8.GetString(sibling.Json)}, which is not {declared.Contract.Type}.");
            }
        }
    }

    /// <summary>Returns the shape that the discriminator of the current object names, if that is the declared type or one that it is read as.</summary>
    private readonly ExpectedShape? NamedByDiscriminator(ExpectedShape declared)
    {
        if (declared.DiscriminatorName is not { } name)
        {
            return null;
        }

        var ahead = _reader;
        while (NextMember(ref ahead) && !ahead.ValueTextEquals(name))
        {
            ahead.Skip();
        }

        if (ahead.TokenType != JsonTokenType.PropertyName)
        {
            return null;
        }

        ahead.Read();
        foreach (var (discriminator, shape) in declared.Named)
        {
            if (discriminator.IsAt(ref ahead))
            {
                return shape.Value;
            }
        }

        return null;
    }

    private readonly int IndexOfMember(ExpectedShape shape, int likely)
    {
        var members = shape.Members;
        if (likely < members.Length && _reader.ValueTextEquals(members[likely].Utf8Name))
        {
            return likely;
        }

        var buffer = _reader.ValueSpan.Length <= NameBytesMax ? stackalloc char[NameBytesMax] : new char[_reader.ValueSpan.Length];
        var length = _reader.ValueIsEscaped ? _reader.CopyString(buffer) : Encoding.UTF8.GetChars(_reader.ValueSpan, buffer);
        var comparison = shape.Contract.Options.PropertyNameCaseInsensitive ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        var index = members.Length - 1;
        while (index >= 0 && !members[index].Name.AsSpan().Equals(buffer[..length], comparison))
        {
            index--;
        }

        return index;
    }

    private void Note(Mismatch kind, ExpectedShape shape, string problem, ReadOnlySpan<byte> name)
    {
        _mismatch |= kind;
        if (_differences is { Count: < DifferencesMax })
        {
            var text = $"{shape.Contract.Type.Name} {problem} '{Encoding.UTF8.GetString(name[..Math.Min(name.Length, NameBytesMax)])}'";
            if (!_differences.Contains(text))
            {
                _differences.Add(text);
            }
        }
    }

    private static bool NextMember(ref Utf8JsonReader reader) => reader.Read() && reader.TokenType == JsonTokenType.PropertyName;
}
