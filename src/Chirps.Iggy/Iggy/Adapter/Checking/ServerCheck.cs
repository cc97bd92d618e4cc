using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter.Checking;

/// <summary>Checks whether nodes can use an Iggy server or cluster. It works in a topic that it creates and removes, and ends within a minute.</summary>
/// <param name="options">The URL of the server.</param>
/// <param name="stream">The stream of the mesh.</param>
/// <param name="report">Receives the result of each step.</param>
internal sealed class ServerCheck(IggyClientOptions options, string stream, Action<CheckResult> report)
{
    private static readonly TimeSpan _stepsTimeout = TimeSpan.FromSeconds(45);
    private static readonly TimeSpan _requestTimeout = TimeSpan.FromSeconds(10);

    private readonly string _name = DurableChannels.CheckPrefix + Guid.NewGuid().ToString("N")[..12];
    private bool _hasFailed;

    /// <returns>Whether no step failed.</returns>
    public async Task<bool> RunAsync(CancellationToken cancellationToken)
    {
        var client = new IggyClient(options with { RequestTimeout = _requestTimeout });
        await using var closed = client.ConfigureAwait(false);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(_stepsTimeout);
        try
        {
            if (await CheckServersAsync(client, timeout.Token).ConfigureAwait(false))
            {
                await CheckStreamAsync(client, timeout.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            Report(new CheckResult("time", CheckOutcome.Failed, $"the steps did not end within {_stepsTimeout.TotalSeconds} s", "Check the load and the disks of the servers, and the network."));
        }

        return !_hasFailed;
    }

    /// <returns>Whether all servers can be used.</returns>
    private async Task<bool> CheckServersAsync(IggyClient client, CancellationToken cancellationToken)
    {
        IggyClientOptions[] named = [options, .. options.OtherServers.Select(IggyUrl.ParseServer).Select(server => options with { Host = server.Host, Port = server.Port })];
        if (await ProbeAsync(named, isAdvertised: false, cancellationToken).ConfigureAwait(false) == 0 || !await StepAsync("cluster", null, ListAsync).ConfigureAwait(false))
        {
            return false;
        }

        var members = client.ClusterServers;
        await ProbeAsync(members.ExceptBy(named.Select(ServerProbe.AddressOf), ServerProbe.AddressOf), isAdvertised: true, cancellationToken).ConfigureAwait(false);
        if (members.Count == 0 && named.Length > 1)
        {
            Report(new CheckResult("addresses", CheckOutcome.Failed, "the URL names several servers, but they are not a cluster", "Name one server, or enable the cluster on all of them."));
        }

        return !_hasFailed;

        async Task<string> ListAsync()
        {
            await client.ConnectAsync(cancellationToken).ConfigureAwait(false);
            return client.IsCluster ? $"{client.ClusterServers.Count} servers: {string.Join(", ", client.ClusterServers.Select(ServerProbe.AddressOf))}" : "a single server";
        }
    }

    /// <returns>The number of servers that can be used.</returns>
    private async Task<int> ProbeAsync(IEnumerable<IggyClientOptions> servers, bool isAdvertised, CancellationToken cancellationToken)
    {
        var results = await Task.WhenAll(servers.Select(server => ServerProbe.RunAsync(server, isAdvertised, cancellationToken))).ConfigureAwait(false);
        Array.ForEach(results, Report);
        return results.Count(static result => result.Outcome == CheckOutcome.Ok);
    }

    private async Task CheckStreamAsync(IggyClient client, CancellationToken cancellationToken)
    {
        var exists = false;
        if (!await StepAsync("stream", "read_stream", FindAsync).ConfigureAwait(false))
        {
            return;
        }

        // The stream of the mesh is not created, because nodes could start to use it before it is removed.
        var topic = new TopicCheck(client, exists ? stream : _name, _name);
        var hasLeftovers = true;
        try
        {
            if (!exists && !await StepAsync("create stream", $"manage_streams, or create the stream {stream} and give it read_stream", CreateAsync).ConfigureAwait(false))
            {
                hasLeftovers = !await IsMissingAsync(client).ConfigureAwait(false);
                return;
            }

            await CheckTopicAsync(client, topic, cancellationToken).ConfigureAwait(false);
            hasLeftovers = !exists || topic.MayExist;
        }
        finally
        {
            if (hasLeftovers)
            {
                await StepAsync($"delete {_name}", exists ? "manage_topics" : "manage_streams", DeleteAsync).ConfigureAwait(false);
            }
        }

        async Task<string> FindAsync()
        {
            var found = await client.GetStreamAsync(stream, cancellationToken).ConfigureAwait(false);
            exists = found is not null;
            return found is null ? $"{stream} does not exist, so the first node creates it" : $"{stream} has {found.Topics.Count} topics";
        }

        async Task<string> CreateAsync() => (await client.CreateStreamAsync(_name, cancellationToken).ConfigureAwait(false)).Name;

        async Task<string> DeleteAsync()
        {
            // Also after a cancellation.
            var deletion = exists ? client.DeleteTopicAsync(stream, _name, CancellationToken.None).AsTask() : client.DeleteStreamAsync(_name, CancellationToken.None).AsTask();
            await deletion.ConfigureAwait(false);
            return "nothing is left on the server";
        }
    }

    private async Task<bool> IsMissingAsync(IggyClient client)
    {
        try
        {
            return await client.GetStreamAsync(_name).ConfigureAwait(false) is null;
        }
        catch (IggyException failure)
        {
            return failure.Failure == IggyFailure.Refused;
        }
    }

    private async Task CheckTopicAsync(IggyClient client, TopicCheck topic, CancellationToken cancellationToken)
    {
        if (!await StepAsync("create topic", "manage_topics", () => topic.CreateAsync(cancellationToken)).ConfigureAwait(false))
        {
            return;
        }

        await StepAsync("change topic", "manage_topics", () => topic.ChangeAsync(cancellationToken)).ConfigureAwait(false);
        if (!await StepAsync("send", "send_messages", () => topic.SendAsync(cancellationToken)).ConfigureAwait(false))
        {
            return;
        }

        var guarantee = client.IsEmbedded ? "as set by --durability of the embedded server" : "topics write messages to disk before they confirm them";
        Report((topic.Caveat ?? IggyStoreLink.WeaknessOf(client)) is { } caveat
            ? new CheckResult("durability", CheckOutcome.Warning, $"a crash may lose confirmed messages: {caveat}", "Use Iggy 0.10, or accept this risk.")
            : new CheckResult("durability", CheckOutcome.Ok, guarantee));
        await StepAsync("read", "poll_messages", () => topic.ReadAsync(cancellationToken)).ConfigureAwait(false);
        await StepAsync("offsets", "poll_messages", () => topic.StoreOffsetsAsync(cancellationToken)).ConfigureAwait(false);
        await StepAsync("groups", "read_topics and poll_messages", () => topic.UseGroupAsync(cancellationToken)).ConfigureAwait(false);
    }

    /// <param name="name">The name of the step.</param>
    /// <param name="permission">The permission of Iggy that the step needs.</param>
    /// <param name="run">Runs the step, and returns what it found.</param>
    /// <returns>Whether the step passed.</returns>
    private async Task<bool> StepAsync(string name, string? permission, Func<Task<string>> run)
    {
        try
        {
            Report(new CheckResult(name, CheckOutcome.Ok, await run().ConfigureAwait(false)));
            return true;
        }
        catch (Exception failure) when (failure is IggyException or InvalidDataException)
        {
            Report(new CheckResult(name, CheckOutcome.Failed, failure.Message, RemedyOf(failure, permission)));
            return false;
        }
    }

    private static string RemedyOf(Exception failure, string? permission) => failure switch
    {
        IggyException { Status: IggyStatus.Unauthorized } when permission is not null => $"Give the user the permission {permission}.",
        IggyException { Status: IggyStatus.TooManyTopics or IggyStatus.PartitionLimitReached or IggyStatus.TooManyOffsets } => "A limit of the server is reached. Delete unused topics.",
        IggyException { Failure: IggyFailure.Refused } refusal when !RetryPolicy.IsTransient(refusal.Status) => "The log of the server says why it refuses the request.",
        IggyException { Failure: not IggyFailure.Malformed } => "Check the free disk space and the log of each server. In a cluster, a majority of the servers must run and reach each other.",
        _ => "Chirps cannot work with this server. Use a supported version of Iggy.",
    };

    private void Report(CheckResult result)
    {
        _hasFailed |= result.Outcome == CheckOutcome.Failed;
        report(result);
    }
}
