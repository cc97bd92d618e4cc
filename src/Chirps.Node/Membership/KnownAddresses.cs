using System.Diagnostics;
using System.Net;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Stores the addresses of known members in the data directory, so that nodes that all restart at once find each other again without seeds.</summary>
/// <remarks>Includes members that have left: when all nodes stop in order, the last ones know no others.</remarks>
internal sealed partial class KnownAddresses(string directory, MemberId self, ILogger logger)
{
    private const int AddressesMax = 64;

    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(2);

    private readonly Lock _writing = new();
    private MembershipView? _kept;
    private long _keptAt;
    private string _text = "";

    /// <summary>Returns the addresses that the previous process has stored; empty if there are none, or if they cannot be read.</summary>
    public IReadOnlyList<MemberAddress> Read()
    {
        try
        {
            var lines = NodeFile.Members.Read(directory, self).Text.Split('\n', StringSplitOptions.TrimEntries);
            return [.. lines.Take(AddressesMax).Select(static line => IPEndPoint.TryParse(line, out var address) ? MemberAddress.FromIPEndPoint(address) : default)
                .Where(static address => !address.IsDefault)];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogNotRead(exception.Message);
            return [];
        }
    }

    /// <summary>Stores changes, at most every two seconds. Any thread.</summary>
    public void SaveIfDue(MembershipView view)
    {
        if (!ReferenceEquals(view, _kept) && (_keptAt == 0 || Stopwatch.GetElapsedTime(_keptAt) > _pause))
        {
            Save(view);
        }
    }

    /// <summary>Stores the addresses of all other members, present ones first. A node that is alone keeps what it had stored before.</summary>
    public void Save(MembershipView view)
    {
        lock (_writing)
        {
            (_kept, _keptAt) = (view, Stopwatch.GetTimestamp());
            var addresses = view.Members.Where(member => member.Id != self)
                .OrderBy(static member => member.IsPresent ? MemberStatus.Alive : member.Status) // a suspicion causes no write
                .Select(static member => member.Address.ToString())
                .Distinct()
                .Take(AddressesMax);
            var text = string.Join('\n', addresses);
            if (text.Length == 0 || text == _text)
            {
                return;
            }

            try
            {
                CheckedFile.Write(NodeFile.Members.PathOf(directory, self), text);
                _text = text;
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                _text = ""; // the file may have either text
                LogNotKept(exception.Message);
            }
        }
    }

    [LoggerMessage(2035, LogLevel.Warning, "Could not store the addresses of the members for the next start: {Problem}")]
    private partial void LogNotKept(string problem);

    [LoggerMessage(2036, LogLevel.Warning, "Could not read the addresses of the members that were known before this start: {Problem}")]
    private partial void LogNotRead(string problem);
}
