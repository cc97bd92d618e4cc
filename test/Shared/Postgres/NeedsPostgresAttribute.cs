namespace Chirps.Tests.Postgres;

/// <summary>Needs the programs of PostgreSQL.</summary>
internal sealed class NeedsPostgresAttribute : RequirementAttribute
{
    public override string? Missing => PostgresServer.Missing;
}
