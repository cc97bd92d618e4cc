using System.Text.Json;
using Chirps.Engine.Membership;
using Chirps.Node.Udp;

namespace Chirps.Hosting;

/// <content>Changes the membership keys for UDP on all members. Each member stores them in its own file.</content>
internal sealed partial class Mesh
{
    private const string KeysTopic = "chirps.keys";

    private UdpMembership Udp => _node.Udp ?? throw new KeyFileException("there are no membership keys: this node has Chirps:Swim:Carrier = Quic");

    /// <summary>
    /// Sends a new key to every member, and makes all members use it once each of them has it. They still accept the previous key. An interrupted call can be repeated, and continues where it stopped.
    /// </summary>
    /// <param name="isForced">Whether to use the new key even if members are dead. These need the key file before they return.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="KeyFileException">This node cannot change its keys.</exception>
    public async Task<KeysResult> RotateKeysAsync(bool isForced, CancellationToken cancellationToken)
    {
        byte wanted = 0;
        var keys = Udp.ChangeKeys(file =>
        {
            // A key with a higher number than the current one was created by an interrupted call.
            wanted = file.Keys[^1].Key.Id;
            return wanted > file.Current ? file : file.WithNew(DateOnly.FromDateTime(DateTime.UtcNow), out wanted);
        });
        var problems = await ChangeKeysAsync(new KeysChange(KeysStep.Accept, wanted, keys.ToText()), cancellationToken).ConfigureAwait(false);
        if (problems.Count == 0 && !isForced)
        {
            problems = [.. _node.Membership.Members.Where(static member => member.Status == MemberStatus.Dead)
                .Select(static member => new KeysProblem(member.Id.ToString(), "it is dead") { CanBeForced = true })];
        }

        if (problems.Count > 0)
        {
            return new KeysResult(wanted, IsDone: false, problems);
        }

        problems = await ChangeKeysAsync(new KeysChange(KeysStep.Use, wanted, null), cancellationToken).ConfigureAwait(false);
        _ = Udp.ChangeKeys(file => file.Using(wanted));
        return new KeysResult(wanted, problems.Count == 0, problems);
    }

    /// <summary>Removes the unused keys on every member.</summary>
    /// <exception cref="KeyFileException">This node cannot change its keys.</exception>
    public async Task<KeysResult> RetireKeysAsync(CancellationToken cancellationToken)
    {
        var used = Udp.ChangeKeys(static file => file).Current;

        // First make sure that all members use the same key.
        var problems = await ChangeKeysAsync(new KeysChange(KeysStep.Use, used, null), cancellationToken).ConfigureAwait(false);
        if (problems.Count == 0)
        {
            problems = await ChangeKeysAsync(new KeysChange(KeysStep.Retire, used, null), cancellationToken).ConfigureAwait(false);
            _ = Udp.ChangeKeys(static file => file.Alone());
        }

        return new KeysResult(used, problems.Count == 0, problems);
    }

    private async Task<IReadOnlyList<KeysProblem>> ChangeKeysAsync(KeysChange change, CancellationToken cancellationToken)
    {
        var request = JsonSerializer.SerializeToUtf8Bytes(change, NodeJson.Default.KeysChange);
        var answers = await Task.WhenAll(Present().Where(member => member != _node.Membership.Self.Id).Select(async member =>
            await ChangeAsync(member, KeysTopic, request, "its version is older than 0.3; copy the key file to it manually", cancellationToken).ConfigureAwait(false) is { } problem
                ? new KeysProblem(member.ToString(), problem)
                : null)).ConfigureAwait(false);
        return [.. answers.OfType<KeysProblem>()];
    }

    private void AnswerKeys() => AnswerChanges(KeysTopic, request =>
    {
        var change = JsonSerializer.Deserialize(request.Body.Span, NodeJson.Default.KeysChange)!;
        _ = Udp.ChangeKeys(file => change.Step switch
        {
            KeysStep.Accept => file.WithAll(KeyFile.Parse("the keys of another member", change.Keys ?? ""), out _),
            KeysStep.Use => file.Using(change.Key),
            KeysStep.Retire => file.Using(change.Key).Alone(),
            _ => throw new KeyFileException("this version does not support the step"),
        });
    });
}

internal enum KeysStep
{
    Accept,
    Use,
    Retire,
}

/// <summary>One step of a key change, sent to a member.</summary>
/// <param name="Step">The step.</param>
/// <param name="Key">The number of the key to use now or later.</param>
/// <param name="Keys">The keys to accept, as the text of a key file.</param>
internal sealed record KeysChange(KeysStep Step, byte Key, string? Keys);

/// <summary>The result of changing the membership keys.</summary>
/// <param name="Key">The number of the key.</param>
/// <param name="IsDone">Whether all members have made the change.</param>
/// <param name="Problems">The members that have not made the change, with the reason.</param>
internal sealed record KeysResult(byte Key, bool IsDone, IReadOnlyList<KeysProblem> Problems);

/// <summary>Why a member has not changed its keys.</summary>
/// <param name="Member">The member.</param>
/// <param name="Problem">The reason.</param>
internal sealed record KeysProblem(string Member, string Problem)
{
    /// <summary>Whether the change can be forced in spite of it.</summary>
    public bool CanBeForced { get; init; }
}
