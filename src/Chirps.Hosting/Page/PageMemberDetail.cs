using Chirps.Hosting.Http;

namespace Chirps.Hosting.Page;

/// <summary>The details of the selected member.</summary>
/// <param name="Member">The member.</param>
/// <param name="History">Its last changes, oldest first.</param>
/// <param name="Evidence">The evidence of its failure detection.</param>
/// <param name="Link">The connection to it; <see langword="null"/> if there never was one, and for this node.</param>
/// <param name="Keys">Its key-values, at most <see cref="KeysMax"/>.</param>
/// <param name="KeysLeftOff">How many more there are.</param>
internal sealed record PageMemberDetail(
    MemberInfo Member,
    IReadOnlyList<EventReply> History,
    MemberEvidence? Evidence,
    LinkStatistics? Link,
    IReadOnlyList<PageKeyValue> Keys,
    int KeysLeftOff)
{
    /// <summary>The maximum number of key-values shown; <c>/membership/{id}</c> has all.</summary>
    public const int KeysMax = 200;

    /// <summary>The number of open byte streams between this node and the member.</summary>
    public int Streams { get; init; }
}

/// <summary>One key-value, for display.</summary>
/// <param name="Key">The key.</param>
/// <param name="Text">The beginning of its value, if that is text.</param>
/// <param name="Bytes">The length of the value.</param>
/// <param name="IsCut">Whether there is more text.</param>
/// <param name="Version">Its version.</param>
internal sealed record PageKeyValue(string Key, string? Text, int Bytes, bool IsCut, ulong Version)
{
    private const int TextMax = 4096;

    public static PageKeyValue Of(StateItem item)
    {
        var text = Utf8Text.Of(item.Value.Span);
        if (text is not { Length: > TextMax })
        {
            return new PageKeyValue(item.Key, text, item.Value.Length, IsCut: false, item.Version);
        }

        var length = char.IsHighSurrogate(text[TextMax - 1]) ? TextMax - 1 : TextMax;
        return new PageKeyValue(item.Key, text[..length], item.Value.Length, IsCut: true, item.Version);
    }
}
