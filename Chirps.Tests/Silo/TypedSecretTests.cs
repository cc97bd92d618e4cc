using Chirps.Silo.Commands;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Silo;

/// <summary>Passwords with special characters are never printed, and errors name what is wrong with them.</summary>
public sealed class TypedSecretTests
{
    public static TheoryData<string> Passwords => [.. "^%|ä @/?#\\,:\"[".Select(static letter => $"left{letter}right"), "12?left=right", "12#right", "12/right", "left://right"];

    [Theory]
    [MemberData(nameof(Passwords))]
    public async Task No_part_of_a_password_in_a_setting_is_printed(string password)
    {
        string[] settings =
        [
            $"--Chirps:Backends:Iggy:Url=iggy://me:{password}@host:8090",
            $"--Chirps:Silo:Otlp:Endpoint=http://me:{password}@host",
            $"--Chirps:Silo:Otlp:Headers=a=left:{password}@right",
        ];

        var shown = await TypeAsync(["config", "show", "--changed", .. settings]);
        var found = await TypeAsync(["config", "check", .. settings]);

        Assert.Contains("***", shown.Output, StringComparison.Ordinal);
        Assert.DoesNotMatch("left|right", shown.Output + shown.Error + found.Output + found.Error);
    }

    [Theory]
    [InlineData("members", "--node", "http://me:left/right@host")]
    [InlineData("iggy", "iggy://me:left@host")]
    [InlineData("config", "check", "iggy://me:left@host")]
    public async Task An_error_does_not_repeat_the_password_of_an_argument(params string[] arguments)
    {
        var typed = await TypeAsync(arguments);

        Assert.Equal(ExitCode.Usage, typed.Code);
        Assert.Contains("me:***@host", typed.ErrorLine, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a/b")]
    [InlineData("a#b")]
    [InlineData("a@b")]
    [InlineData("1?b")]
    public async Task A_password_that_breaks_the_URL_is_answered_with_percent_encoding(string password)
        => Assert.Contains("percent-encoding", (await TypeAsync("config", "check", $"--Chirps:Backends:Iggy:Url=iggy://me:{password}@host")).ErrorLine, StringComparison.Ordinal);

    [Theory]
    [InlineData("classic")]
    [InlineData("vsr")]
    public async Task A_rejected_login_names_trailing_spaces_in_the_password_file(string dialect)
    {
        await using var server = await ServerKit.StartAsync();
        var file = Path.Combine(server.Options.DataDirectory, "password");
        await File.WriteAllTextAsync(file, $"{server.Options.Password} \r\n");

        var typed = await TypeAsync("iggy", "check", $"iggy://{server.Server.LocalEndPoint}?dialect={dialect}&password-file={Uri.EscapeDataString(file)}");

        Assert.Contains($"The password in {file} has trailing spaces", typed.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a.toml", "url = iggy://me:left@host")]
    [InlineData("a.toml", "token = left")]
    [InlineData("a.json", """{ "Host": no, "Url": "iggy://me:left@host" }""")]
    public async Task A_syntax_error_in_a_file_does_not_quote_a_secret(string name, string content)
    {
        var directory = Directory.CreateTempSubdirectory("chirps-secret-");
        var file = Path.Combine(directory.FullName, name);
        await File.WriteAllTextAsync(file, content);

        var typed = await TypeAsync("config", "check", "--config", file);

        directory.Delete(recursive: true);
        Assert.Matches("line 1: .*quotes", typed.ErrorLine);
        Assert.DoesNotContain("left", typed.Error, StringComparison.Ordinal);
    }

    private static Task<Typed> TypeAsync(params string[] arguments) => RunningSilo.TypeAsync(CancellationToken.None, arguments);
}
