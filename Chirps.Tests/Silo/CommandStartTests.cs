using System.Text.Json;
using System.Text.Json.Serialization;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands;
using Chirps.Silo.Commands.Client;

namespace Chirps.Tests.Silo;

/// <summary>The work that a command leaves out at its start does not change its result.</summary>
public sealed class CommandStartTests
{
    private static readonly JsonSerializerOptions _withoutDefaults = new(NodeClient.Json) { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault };

    [Fact]
    public void Each_command_is_found_without_the_others()
        => Assert.All(CommandTree.Commands.Keys, static name => Assert.Equal(name, Assert.Single(CommandTree.Make(name).Subcommands).Name));

    [Fact]
    public void Every_field_of_the_members_is_read()
    {
        var at = new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.FromHours(1));
        var row = new MemberRow(new NodeId("a"), true, MemberState.Suspect, "[::1]:1", ulong.MaxValue, 2, at, 0.5, 1.5, "out", new NodeId("b"))
        {
            KeyValues = new Dictionary<string, string> { ["Größe"] = "\"7\"" },
            Version = "0.4.0",
            Streams = 3,
            Roles = ["api", "store"],
            Zone = "west",
            Disk = "Lasting",
        };
        var sent = JsonSerializer.SerializeToElement(new MembersReply(new NodeId("c"), "shop", at.AddDays(1), true, 4, 5, "ngtcp2", [row]), NodeClient.Json);

        // Without default values, so that a field that is added to the records must be added here.
        Assert.Equal(sent.GetRawText(), JsonSerializer.Serialize(MembersJson.Read(sent), _withoutDefaults));
    }

    [Theory]
    [InlineData("[]")]
    [InlineData("""{"status":"ok"}""")]
    [InlineData("""{"members":3}""")]
    [InlineData("""{"members":[{"id":""}]}""")]
    [InlineData("""{"members":[{"state":"Asleep"}]}""")]
    [InlineData("""{"members":[{"generation":-1}]}""")]
    public void The_response_of_another_program_is_not_read_as_members(string json) => Assert.Null(MembersJson.Read(JsonElement.Parse(json)));
}
