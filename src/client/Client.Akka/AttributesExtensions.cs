using Akka.Streams;
using Akka.Streams.Supervision;

namespace Milena.Client.Akka;

internal static class AttributesExtensions
{
    /// <summary>The stream's supervision decider. The default stops the stream.</summary>
    public static Decider GetDecider(this Attributes attributes) =>
        attributes.GetAttribute(new ActorAttributes.SupervisionStrategy(Deciders.StoppingDecider)).Decider;
}
