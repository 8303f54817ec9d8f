using Akka.Streams;
using Akka.Streams.Supervision;

namespace Milena.Client.Akka;

internal static class AttributesExtensions
{
    /// <summary>What a stream does about errors; it stops unless told otherwise.</summary>
    public static Decider GetDecider(this Attributes attributes) => attributes.GetAttribute(new ActorAttributes.SupervisionStrategy(Deciders.StoppingDecider)).Decider;
}
