using System.CommandLine;
using Chirps.Channels.Stores;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Silo.Commands.Iggy;

namespace Chirps.Silo.Commands.Postgres;

/// <summary>Prepares and checks PostgreSQL as the store of durable messages.</summary>
internal static class PostgresCommands
{
    public static Command Make() => new("postgres", "Prepare and check PostgreSQL as the store of durable messages") { MakeCheck(), MakeSchema() };

    public static Option<string> SchemaOption()
    {
        var schema = new Option<string>("--schema") { Description = "The schema in PostgreSQL, as in Backends:Postgres:Schema", DefaultValueFactory = _ => "chirps", HelpName = "name" };
        schema.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: var name }] && !PostgresOptions.IsSchemaName(name))
            {
                result.AddError("--schema must have 1 to 63 letters, digits, underscores or hyphens of ASCII.");
            }
        });
        return schema;
    }

    private static Command MakeSchema()
    {
        var (name, role) = (SchemaOption(), new Option<string?>("--role") { Description = "Also grant this role what nodes need", HelpName = "name" });
        return new Command("schema", "Print the SQL that creates the tables") { name, role }.Running(async (parsed, _) =>
        {
            var schema = new PostgresSchema(parsed.GetRequiredValue(name));
            var grants = parsed.GetValue(role) is { Length: > 0 } grantee ? schema.GrantsTo(grantee) + "\n" : "";
            await parsed.InvocationConfiguration.Output.WriteLineAsync($"begin;\n\n{schema.Script}\n{grants}commit;", CancellationToken.None);
            return ExitCode.Ok;
        });
    }

    private static Command MakeCheck()
    {
        var database = new Argument<string>("database") { Description = "A connection string or URL, as in Backends:Postgres:ConnectionString" };
        var (schema, json) = (SchemaOption(), OfflineCommand.JsonOption());
        return new Command("check", "Check version, rights, durability and standbys") { database, schema, json }.Running(async (parsed, cancellationToken) =>
        {
            var (output, isJson, isUsable) = (parsed.InvocationConfiguration.Output, parsed.GetValue(json), true);
            await foreach (var result in PostgresCheck.RunAsync(Parse(parsed.GetRequiredValue(database)), new PostgresSchema(parsed.GetRequiredValue(schema)), cancellationToken))
            {
                isUsable &= result.Outcome != CheckOutcome.Failed;
                if (isJson)
                {
                    OfflineCommand.WriteJson(output, result);
                }
                else
                {
                    CheckCommand.Print(output, result);
                }
            }

            if (!isJson)
            {
                await output.WriteLineAsync(isUsable ? "Nodes can use this database." : "Nodes cannot use this database yet.", CancellationToken.None);
            }

            return isUsable ? ExitCode.Ok : ExitCode.Negative;
        });
    }

    private static PostgresHost[] Parse(string text)
    {
        try
        {
            return PostgresHost.AllOf(text);
        }
        catch (FormatException exception)
        {
            throw new CommandException(ExitCode.Usage, $"database: {exception.Message}");
        }
    }
}
