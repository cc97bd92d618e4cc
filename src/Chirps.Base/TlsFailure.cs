using System.Security.Authentication;

namespace Chirps.Base;

/// <summary><c>SslStream</c> wraps the reason why this side has refused a certificate in an exception that only says "see inner exception".</summary>
internal static class TlsFailure
{
    /// <returns>The exception whose message names the reason.</returns>
    public static AuthenticationException ReasonOf(AuthenticationException failure) => failure.InnerException as AuthenticationException ?? failure;

    /// <summary>Waits for a handshake, and throws the reason of a refusal itself.</summary>
    public static async Task WithReasonAsync(this Task handshake)
    {
        try
        {
            await handshake.ConfigureAwait(false);
        }
        catch (AuthenticationException failure) when (ReasonOf(failure) != failure)
        {
            throw ReasonOf(failure);
        }
    }
}
