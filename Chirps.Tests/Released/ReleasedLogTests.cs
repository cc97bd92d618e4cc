namespace Chirps.Tests.Released;

/// <summary>Log events keep their numbers, names and fields, on which programs depend, and log categories keep their names, on which configurations depend.</summary>
public sealed class ReleasedLogTests
{
    private const string Events = "events";
    private const string Categories = "categories";

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Every_log_event_has_its_number_its_name_and_its_fields(string version)
        => ReleasedVersion.Of(version).AssertKept(Released(version, Events), LogText.Events(LogText.Assemblies).SelectMany(LogText.Lines));

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Every_log_category_is_still_used(string version)
        => ReleasedVersion.Of(version).AssertKept(Released(version, Categories), LogText.Assemblies.SelectMany(assembly => LogText.Categories(assembly).Concat(LogText.Texts(assembly))));

    private static IReadOnlyList<string> Released(string version, string title) => ReleasedVersion.Of(version).Blocks("logs.txt", Today).Single(one => one.Title == title).Below;

    private static IEnumerable<TextBlock> Today() =>
    [
        new TextBlock(Events, [.. LogText.Events(LogText.Assemblies).OrderBy(one => one.Event.EventId).SelectMany(LogText.Lines)]),
        new TextBlock(Categories, [.. LogText.Assemblies.SelectMany(LogText.Categories).Union(LogText.NamedCategories).Order(StringComparer.Ordinal)]),
    ];
}
