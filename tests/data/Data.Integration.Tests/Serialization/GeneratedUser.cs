using Avro;
using Avro.Specific;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>A hand-written class that mimics the output of avrogen.</summary>
public class GeneratedUser : ISpecificRecord
{
    private static readonly Schema OfClass = Schema.Parse(
        """{"type":"record","name":"GeneratedUser","namespace":"Milena.Data.Integration.Tests.Serialization","fields":[{"name":"name","type":"string"},{"name":"age","type":"int","default":18}]}""");

    public virtual Schema Schema => OfClass;

    public string Name { get; set; } = "";

    public int Age { get; set; }

    public virtual object Get(int fieldPos) => fieldPos == 0 ? Name : Age;

    public virtual void Put(int fieldPos, object fieldValue)
    {
        if (fieldPos == 0)
        {
            Name = (string)fieldValue;
        }
        else
        {
            Age = (int)fieldValue;
        }
    }
}
