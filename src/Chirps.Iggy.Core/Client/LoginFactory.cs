using System.Security.Cryptography;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>Creates the login of a connection. Secrets from files and environment variables are read each time.</summary>
internal static class LoginFactory
{
    /// <summary>The client library name sent at login.</summary>
    public const string SdkName = "chirps";

    private const int SecretBytes = 32;

    private static readonly string _version = typeof(LoginFactory).Assembly.GetName().Version?.ToString(3) ?? "0.0.0";

    /// <summary>Creates a login.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="version">The offered protocol version; 0 in the classic dialect.</param>
    /// <exception cref="IggyException">No secret is configured, or it cannot be read. The message names the file or variable.</exception>
    public static LoginRequest Make(IggyClientOptions options, uint version)
    {
        var token = options.Token ?? FromFile(options.TokenFile) ?? FromVariable(options.TokenVariable);
        var password = token is null ? options.Password ?? FromFile(options.PasswordFile) ?? FromVariable(options.PasswordVariable) : null;
        if (token is null && password is null)
        {
            throw IggyException.NotConnected("No password or token is configured for the login.");
        }

        return new LoginRequest
        {
            User = token is null ? options.User : null,
            Password = password,
            Token = token,
            SdkName = SdkName,
            SdkVersion = _version,
            Context = options.Context,
            Secret = RandomNumberGenerator.GetBytes(SecretBytes),
            ProtocolVersion = version,
        };
    }

    /// <summary>Returns a sentence on white space in the secret of a rejected login; <see langword="null"/> if there is none. It is not trimmed, because it may belong to the secret.</summary>
    public static string? WhiteSpaceHint(IggyClientOptions options, LoginRequest login)
    {
        var (kind, secret, literal, source) = login.Token is { } token
            ? ("token", token, options.Token, options.TokenFile ?? options.TokenVariable)
            : ("password", login.Password ?? "", options.Password, options.PasswordFile ?? options.PasswordVariable);
        var flaw = secret switch
        {
            [.., var last] when char.IsWhiteSpace(last) => "trailing spaces",
            [var first, ..] when char.IsWhiteSpace(first) => "leading spaces",
            _ when secret.Contains('\n', StringComparison.Ordinal) => "several lines",
            _ => null,
        };
        var place = literal is null ? $" in {source}" : "";
        return flaw is null ? null : $"The {kind}{place} has {flaw}, which count as part of it.";
    }

    private static string? FromFile(string? path)
    {
        try
        {
            return path is null ? null : NotEmpty(File.ReadAllText(path).TrimEnd('\r', '\n'), path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw IggyException.NotConnected($"The secret in {path} cannot be read.", failure);
        }
    }

    private static string? FromVariable(string? name)
        => name is null ? null : NotEmpty(Environment.GetEnvironmentVariable(name) ?? throw IggyException.NotConnected($"The environment variable {name} is not set."), name);

    private static string NotEmpty(string secret, string source) => secret.Length > 0 ? secret : throw IggyException.NotConnected($"The secret in {source} is empty.");
}
