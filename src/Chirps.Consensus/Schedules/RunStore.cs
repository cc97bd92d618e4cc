using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Consensus.Schedules;

/// <summary>Stores in agreed values when the work of a lease has last run.</summary>
internal sealed partial class RunStore(IAgreedValues values)
{
    private const string Schedules = "schedule";
    private const string Periods = "once-per";

    /// <summary>Returns the progress of a schedule, which is <see langword="null"/> before its first start.</summary>
    public Task<(ScheduleProgress? Value, long Version)> ReadProgressAsync(string name, CancellationToken cancellationToken)
        => ReadAsync(KeyOf(Schedules, name), RunJson.Default.ScheduleProgress, cancellationToken);

    /// <summary>Stores the progress of a schedule, unless another node has changed it since it was read.</summary>
    public Task ReplaceProgressAsync(string name, ScheduleProgress progress, long version, CancellationToken cancellationToken)
        => TryWriteAsync(KeyOf(Schedules, name), JsonSerializer.SerializeToUtf8Bytes(progress, RunJson.Default.ScheduleProgress), version, cancellationToken);

    /// <summary>Stores the progress of a schedule, unless it is further already.</summary>
    public Task AdvanceAsync(string name, ScheduleProgress progress, CancellationToken cancellationToken)
        => AdvanceAsync(KeyOf(Schedules, name), progress, static one => one.DoneUntil, RunJson.Default.ScheduleProgress, cancellationToken);

    /// <summary>Returns the last successful run; <see langword="null"/> if there was none.</summary>
    public async Task<LastRun?> ReadLastRunAsync(string name, CancellationToken cancellationToken)
        => (await ReadAsync(KeyOf(Periods, name), RunJson.Default.LastRun, cancellationToken).ConfigureAwait(false)).Value;

    /// <summary>Stores a successful run, unless a later one is stored.</summary>
    public Task AdvanceAsync(string name, LastRun run, CancellationToken cancellationToken)
        => AdvanceAsync(KeyOf(Periods, name), run, static one => one.StartedAt, RunJson.Default.LastRun, cancellationToken);

    /// <summary>The name is hashed, so that the longest name of a lease fits into a key.</summary>
    private static string KeyOf(string kind, string name) => $"chirps/{kind}/{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)))}";

    private async Task<(T? Value, long Version)> ReadAsync<T>(string key, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        var stored = await values.ReadAsync(key, cancellationToken).ConfigureAwait(false);
        return (stored.Value.IsEmpty ? null : JsonSerializer.Deserialize(stored.Value.Span, type), stored.Version);
    }

    /// <summary>The stored time only increases, so a late write of a former holder cannot make a run due again.</summary>
    private async Task AdvanceAsync<T>(string key, T value, Func<T, DateTimeOffset> timeOf, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        while (true)
        {
            var (stored, version) = await ReadAsync(key, type, cancellationToken).ConfigureAwait(false);
            if (stored is not null && timeOf(stored) >= timeOf(value))
            {
                return;
            }

            if (await TryWriteAsync(key, JsonSerializer.SerializeToUtf8Bytes(value, type), version, cancellationToken).ConfigureAwait(false))
            {
                return;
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

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(ScheduleProgress))]
    [JsonSerializable(typeof(LastRun))]
    private sealed partial class RunJson : JsonSerializerContext;
}
