using System.CommandLine;
using System.Text.Json;
using Chirps.Consensus.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Leases;

/// <summary>Lists the stored schedules, and retires those that are not in use.</summary>
internal static class ScheduleCommands
{
    public static Command MakeList(NodeAccess access) => access.Serve(new Command("schedules", "Show the stored schedules, with their last and next run"), async (call, cancellationToken) =>
    {
        var json = await call.Node.GetAsync<JsonElement>("/api/leases/schedules", cancellationToken);
        if (call.Json)
        {
            call.WriteRaw(json);
        }
        else
        {
            Print(call, call.Node.Read<ScheduleInfo[]>(json));
        }

        return ExitCode.Ok;
    });

    public static Command MakeRetire(NodeAccess access)
    {
        var name = new Argument<string?>("name") { Description = "The name or the id of a schedule", Arity = ArgumentArity.ZeroOrOne };
        var overdue = new DurationOption("--overdue", "Instead of a name: all schedules whose next run is at least this long past: 7d")
        {
            Least = TimeSpan.FromMinutes(1),
            Most = HoldRequest.PeriodMax,
            Expected = "a time from 1m to 3650d",
            RefusesCapitalM = true,
        };
        var command = new Command("retire", "Delete the stored progress of schedules that no node uses") { name, overdue };
        command.Validators.Add(result =>
        {
            var (hasName, hasTime) = (result.GetResult(name) is { Tokens.Count: > 0 }, result.GetResult(overdue) is not null);
            if (hasName == hasTime)
            {
                result.AddError("give either the name of a schedule or --overdue");
            }
        });
        return access.Serve(command, async (call, cancellationToken) =>
        {
            var reply = await call.Node.PostAsync<RetireReply>("/api/leases/retire", new RetireRequest(call.Get(name), call.Get(overdue)?.TotalMilliseconds), cancellationToken);
            LeasesCommand.Confirm(call, reply, reply.Retired == 1 ? "Retired 1 schedule." : $"Retired {reply.Retired} schedules.");
            return ExitCode.Ok;
        });
    }

    private static void Print(NodeCall call, ScheduleInfo[] schedules)
    {
        if (schedules.Length == 0)
        {
            call.WriteLine("No schedule is stored.");
            return;
        }

        var table = new TextTable(new("SCHEDULE"), new("DONE UNTIL"), new("NEXT"), new("CRON"));
        foreach (var schedule in schedules.OrderBy(static one => one.Name is null).ThenBy(static one => one.Name, StringComparer.Ordinal))
        {
            var next = schedule.HasOpenRun ? "has begun" : $"{schedule.Next:u}";
            var done = schedule.HasNoRun ? "no stored run" : $"{schedule.DoneUntil:u}";
            table.Add((DisplayFormat.Line(schedule.Name ?? schedule.Id), null), (done, null), (next, null), (DisplayFormat.Line(schedule.Schedule), null));
        }

        table.Print(call.Output);
        foreach (var failing in schedules.Where(static one => one.FailingSince is not null))
        {
            call.WriteLine($"{DisplayFormat.Line(failing.Name ?? failing.Id)} has failed in every run since {failing.FailingSince:u}.");
        }
    }
}
