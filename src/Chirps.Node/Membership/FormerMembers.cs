using System.Net;
using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>The other members that a process knew, present ones first.</summary>
/// <param name="Addresses">Where they were.</param>
/// <param name="Names">Who they were; empty if 0.5.0 or older has stored them.</param>
internal sealed record FormerMembers(IReadOnlyList<MemberAddress> Addresses, IReadOnlyList<MemberId> Names)
{
    private const int CountMax = 64;

    /// <summary>Begins the line of a name. These lines follow the addresses, and 0.5.0 skips them.</summary>
    private const string NamePrefix = "name ";

    public static FormerMembers None { get; } = new([], []);

    public static FormerMembers Of(MembershipView view)
    {
        // A suspicion does not change the order, so it causes no write.
        var others = view.Members.Where(member => member.Id != view.Self.Id).OrderBy(static member => member.IsPresent ? MemberStatus.Alive : member.Status).ToArray();
        return new([.. others.Select(static member => member.Address).Distinct().Take(CountMax)], [.. others.Select(static member => member.Id).Take(CountMax)]);
    }

    /// <summary>Reads the text of <see cref="Format"/>, and skips other lines.</summary>
    public static FormerMembers Parse(string text)
    {
        var (addresses, names) = (new List<MemberAddress>(), new List<MemberId>());
        foreach (var line in text.Split('\n', StringSplitOptions.TrimEntries))
        {
            if (IPEndPoint.TryParse(line, out var address))
            {
                addresses.Add(MemberAddress.FromIPEndPoint(address));
            }
            else if (line.StartsWith(NamePrefix, StringComparison.Ordinal) && MemberId.TryParse(line[NamePrefix.Length..], out var name))
            {
                names.Add(name);
            }
        }

        return new([.. addresses.Where(static address => !address.IsDefault).Take(CountMax)], [.. names.Take(CountMax)]);
    }

    public string Format() => string.Join('\n', Addresses.Select(static address => address.ToString()).Concat(Names.Select(static name => NamePrefix + name)));
}
