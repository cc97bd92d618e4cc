using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Wire;
using Chirps.Hosting.Schedules;

namespace Chirps.Consensus.Schedules;

/// <summary>Stores in agreed values when the work of a lease has last run.</summary>
internal sealed partial class RunStore(IAgreedValues values, ConsensusClient client)
{
    private const string Schedules = "schedule";
    private const string Periods = "once-per";

    /// <summary>Returns the progress of a schedule, which is <see langword="null"/> before its first start.</summary>
    public Task<(ScheduleProgress? Value, long Version)> ReadProgressAsync(string name, CancellationToken cancellationToken)
        => ReadAsync(KeyOf(Schedules, name), RunJson.Default.ScheduleProgress, cancellationToken);

    /// <summary>Stores the progress of a schedule, unless another node has changed it since it was read.</summary>
    /// <returns>Whether it was certainly stored.</returns>
    public Task<bool> ReplaceProgressAsync(string name, ScheduleProgress progress, long version, CancellationToken cancellationToken)
        => TryWriteAsync(KeyOf(Schedules, name), JsonSerializer.SerializeToUtf8Bytes(progress with { Name = name }, RunJson.Default.ScheduleProgress), version, cancellationToken);

    /// <summary>Stores the progress of a schedule, unless it is further already.</summary>
    public Task AdvanceAsync(string name, ScheduleProgress progress, CancellationToken cancellationToken)
        => AdvanceAsync(KeyOf(Schedules, name), progress with { Name = name }, static one => one.DoneUntil, RunJson.Default.ScheduleProgress, cancellationToken);

    /// <summary>Removes an open run of a schedule, so that it does not count as a crash.</summary>
    public Task WithdrawRunAsync(string name, long fence, CancellationToken cancellationToken)
        => ChangeAsync(KeyOf(Schedules, name), stored => stored?.WithoutRun(fence), RunJson.Default.ScheduleProgress, cancellationToken);

    /// <inheritdoc cref="ILeases.ListSchedulesAsync"/>
    public async Task<IReadOnlyList<ScheduleInfo>> ListAsync(CancellationToken cancellationToken)
    {
        var (prefix, schedules) = (PrefixOf(Schedules), new List<ScheduleInfo>());
        for (var request = new ListValuesRequest(prefix, ""); ;)
        {
            var page = await client.AskLeaderAsync(request, cancellationToken).ConfigureAwait(false) as ValuesReply
                ?? throw new NotSupportedException("Schedules cannot be listed while a node of Chirps 0.5 or older leads the voters.");
            if (page.Rows is not [.., var last])
            {
                return schedules;
            }

            foreach (var row in page.Rows)
            {
                var stored = JsonSerializer.Deserialize(row.Value.Span, RunJson.Default.ScheduleProgress)!;
                schedules.Add(new ScheduleInfo(row.Key[prefix.Length..], stored.Name, stored.Schedule, stored.DoneUntil, stored.Next)
                {
                    HasOpenRun = stored.Open?.Fences.Count > 0,
                    HasNoRun = stored.HasNoRun == true,
                    FailingSince = stored.FailingSince,
                });
            }

            request = request with { After = last.Key };
        }
    }

    /// <inheritdoc cref="ILeases.RetireScheduleAsync"/>
    public async Task<bool> RetireAsync(string name, CancellationToken cancellationToken)
        => await DeleteAsync(KeyOf(Schedules, name), static _ => true, cancellationToken).ConfigureAwait(false)
            || (name.Length == 2 * SHA256.HashSizeInBytes && await DeleteAsync(PrefixOf(Schedules) + name, static _ => true, cancellationToken).ConfigureAwait(false));

    /// <summary>Deletes a listed schedule, unless it has advanced since.</summary>
    public Task<bool> RetireAsync(ScheduleInfo listed, CancellationToken cancellationToken)
        => DeleteAsync(PrefixOf(Schedules) + listed.Id, stored => stored.DoneUntil == listed.DoneUntil && listed.HasOpenRun == stored.Open?.Fences.Count > 0, cancellationToken);

    /// <summary>Returns the last successful run; <see langword="null"/> if there was none.</summary>
    public async Task<LastRun?> ReadLastRunAsync(string name, CancellationToken cancellationToken)
        => (await ReadAsync(KeyOf(Periods, name), RunJson.Default.LastRun, cancellationToken).ConfigureAwait(false)).Value;

    /// <summary>Stores a successful run, unless a later one is stored.</summary>
    public Task AdvanceAsync(string name, LastRun run, CancellationToken cancellationToken)
        => AdvanceAsync(KeyOf(Periods, name), run, static one => one.StartedAt, RunJson.Default.LastRun, cancellationToken);

    /// <summary>Forgets the runs in the future, which a node with a wrong clock has stored for a schedule or a period.</summary>
    /// <returns>The time of the latest one; <see langword="null"/> if there was none.</returns>
    public async Task<DateTimeOffset?> RewindAsync(string name, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var progress = await ChangeAsync(KeyOf(Schedules, name), Rewind, RunJson.Default.ScheduleProgress, cancellationToken).ConfigureAwait(false);
        var run = await ChangeAsync(KeyOf(Periods, name), stored => stored?.StartedAt > now ? null : stored, RunJson.Default.LastRun, cancellationToken).ConfigureAwait(false);
        return progress?.DoneUntil ?? run?.StartedAt;

        ScheduleProgress? Rewind(ScheduleProgress? stored) => stored?.DoneUntil > now ? stored with { DoneUntil = now, Open = null } : stored;
    }

    /// <summary>The name is hashed, so that the longest name of a lease fits into a key.</summary>
    private static string KeyOf(string kind, string name) => PrefixOf(kind) + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));

    private static string PrefixOf(string kind) => $"chirps/{kind}/";

    private async Task<bool> DeleteAsync(string key, Func<ScheduleProgress, bool> condition, CancellationToken cancellationToken)
        => await ChangeAsync(key, stored => stored is not null && condition(stored) ? null : stored, RunJson.Default.ScheduleProgress, cancellationToken).ConfigureAwait(false) is not null;

    private async Task<(T? Value, long Version)> ReadAsync<T>(string key, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        var stored = await values.ReadAsync(key, cancellationToken).ConfigureAwait(false);
        return (stored.Value.IsEmpty ? null : JsonSerializer.Deserialize(stored.Value.Span, type), stored.Version);
    }

    /// <summary>The stored time only increases, so a late write of a former holder cannot make a run due again.</summary>
    private Task<T?> AdvanceAsync<T>(string key, T value, Func<T, DateTimeOffset> timeOf, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
        => ChangeAsync(key, stored => stored is not null && timeOf(stored) >= timeOf(value) ? stored : value, type, cancellationToken);

    /// <summary>Applies an idempotent change to the current value. The change returns its argument to keep the value, and <see langword="null"/> to delete it.</summary>
    /// <returns>The value that needed the change, if any.</returns>
    private async Task<T?> ChangeAsync<T>(string key, Func<T?, T?> change, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        T? replaced = null;
        while (true)
        {
            var (stored, version) = await ReadAsync(key, type, cancellationToken).ConfigureAwait(false);
            var changed = change(stored);
            if (ReferenceEquals(changed, stored))
            {
                return replaced;
            }

            replaced = stored;
            var bytes = changed is null ? [] : JsonSerializer.SerializeToUtf8Bytes(changed, type);
            if (await TryWriteAsync(key, bytes, version, cancellationToken).ConfigureAwait(false))
            {
                return replaced;
            }
        }
    }

    /// <returns>Whether the value was certainly written. Otherwise, the next read shows what is stored.</returns>
    private async Task<bool> TryWriteAsync(string key, byte[] value, long version, CancellationToken cancellationToken)
    {
        try
        {
            return (await values.WriteAsync(key, value, version, cancellationToken).ConfigureAwait(false)).IsWritten;
        }
        catch (WriteOutcomeUnknownException)
        {
            return false;
        }
    }

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonSerializable(typeof(ScheduleProgress))]
    [JsonSerializable(typeof(LastRun))]
    private sealed partial class RunJson : JsonSerializerContext;
}
