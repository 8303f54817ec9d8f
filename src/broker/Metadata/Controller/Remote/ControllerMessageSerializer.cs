using Akka.Actor;
using Akka.Serialization;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Remote;

/// <summary>
/// Serializes <see cref="ControllerRequest"/> and <see cref="ControllerResponse"/> as a sequence of Kafka's primitive
/// types.
/// </summary>
/// <remarks>
/// Add new fields at the end and read them only if present. Readers ignore bytes after the fields that they know.
/// </remarks>
public sealed class ControllerMessageSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const string RequestManifest = "cq";
    private const string ResponseManifest = "ca";

    public override int Identifier => 53_001;

    public override string Manifest(object o) => o switch
    {
        ControllerRequest => RequestManifest,
        ControllerResponse => ResponseManifest,
        _ => throw new ArgumentException($"{o.GetType()} is no message of the controller."),
    };

    public override byte[] ToBinary(object obj)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        switch (obj)
        {
            case ControllerRequest request:
                writer.WriteInt64(request.Id);
                writer.WriteInt16(request.ApiKey);
                writer.WriteInt16(request.ApiVersion);
                writer.WriteBytes(compact: false, nullable: false, request.Body);
                break;
            case ControllerResponse response:
                writer.WriteInt64(response.Id);
                writer.WriteInt8((sbyte)response.Outcome);
                writer.WriteInt64(response.Offset);
                writer.WriteBytes(compact: false, nullable: false, response.Body);
                writer.WriteString(compact: false, nullable: false, Model.ErrorText.Clip(response.Reason));
                break;
            default:
                throw new ArgumentException($"{obj.GetType()} is no message of the controller.");
        }

        return buffer.Written.ToArray();
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        var reader = new ProtocolReader(bytes);
        object message = manifest switch
        {
            RequestManifest => new ControllerRequest(
                reader.ReadInt64(), reader.ReadInt16(), reader.ReadInt16(), reader.ReadBytes(compact: false)),
            ResponseManifest => new ControllerResponse(
                reader.ReadInt64(),
                (ControllerOutcome)reader.ReadInt8(),
                reader.ReadInt64(),
                reader.ReadBytes(compact: false),
                reader.ReadString(compact: false)),
            _ => throw new System.Runtime.Serialization.SerializationException($"Unknown manifest '{manifest}'."),
        };
        if (reader.Failed)
        {
            throw new System.Runtime.Serialization.SerializationException(
                $"A message '{manifest}' of {bytes.Length} bytes is too short.");
        }

        return message;
    }
}
