using System.Diagnostics;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Stores the addresses and names of known members in the data directory, so that nodes that all restart at once find each other again without seeds.</summary>
/// <remarks>Includes members that have left: when all nodes stop in order, the last ones know no others.</remarks>
internal sealed partial class KnownAddresses(string directory, MemberId self, ILogger logger)
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(2);

    private readonly Lock _writing = new();
    private MembershipView? _kept;
    private long _keptAt;
    private string _text = "";

    /// <summary>Returns the members that the previous process has stored; none if they cannot be read.</summary>
    public FormerMembers Read()
    {
        try
        {
            return FormerMembers.Parse(NodeFile.Members.Read(directory, self).Text);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogNotRead(exception.Message);
            return FormerMembers.None;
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

    /// <summary>Stores all other members. A node that is alone keeps what it had stored before.</summary>
    public void Save(MembershipView view)
    {
        lock (_writing)
        {
            (_kept, _keptAt) = (view, Stopwatch.GetTimestamp());
            var text = FormerMembers.Of(view).Format();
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
