namespace Chirps.Tests;

/// <summary>Names the warnings, errors and losses that a test, or each test of a class, may cause. Any other one fails it; see <see cref="WarningWatch"/>.</summary>
/// <param name="names">
/// A <see cref="LogEvent"/> of Chirps; the start of the log category of another library, such as <c>"Orleans.Messaging"</c>;
/// or a loss counter with its reason, such as <c>"message_drops:no_subscriber"</c>.
/// </param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method, AllowMultiple = true)]
public sealed class ExpectsAttribute(params object[] names) : Attribute
{
    public object[] Names => names;
}
