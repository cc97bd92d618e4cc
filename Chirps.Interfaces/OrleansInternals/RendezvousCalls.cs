using Orleans.Streams;

namespace Chirps.Grains.OrleansInternals;

/// <summary>Reads the calls to the grain in which Orleans keeps the explicit subscriptions of a stream.</summary>
internal static class RendezvousCalls
{
    public const string Register = "RegisterConsumer";
    public const string Unregister = "UnregisterConsumer";

    /// <summary>Returns the first argument of a type; the default value if there is none.</summary>
    public static T? Argument<T>(this IGrainCallContext call)
    {
        for (var index = 0; index < call.Request.GetArgumentCount(); index++)
        {
            if (call.Request.GetArgument(index) is T argument)
            {
                return argument;
            }
        }

        return default;
    }

    /// <summary>Returns the subscription of a call of <see cref="Register"/>. For <see cref="Unregister"/>, it has no consumer.</summary>
    public static PubSubSubscriptionState Subscription(this IGrainCallContext call)
        => new(call.Argument<GuidId>()!, call.Argument<QualifiedStreamId>(), call.Argument<GrainId>()) { FilterData = call.Argument<string>()! };
}
