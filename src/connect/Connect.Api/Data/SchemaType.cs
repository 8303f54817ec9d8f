namespace Milena.Connect.Api;

/// <summary>The types of Kafka Connect's data model, with the .NET type that holds a value of each.</summary>
public enum SchemaType
{
    /// <summary><see cref="sbyte"/></summary>
    Int8,

    /// <summary><see cref="short"/></summary>
    Int16,

    /// <summary><see cref="int"/></summary>
    Int32,

    /// <summary><see cref="long"/></summary>
    Int64,

    /// <summary><see cref="float"/></summary>
    Float32,

    /// <summary><see cref="double"/></summary>
    Float64,

    /// <summary><see cref="bool"/></summary>
    Boolean,

    /// <summary><see cref="string"/></summary>
    String,

    /// <summary><see cref="byte"/>[]</summary>
    Bytes,

    /// <summary><see cref="IReadOnlyList{T}"/> of objects</summary>
    Array,

    /// <summary><see cref="IReadOnlyDictionary{TKey, TValue}"/> of objects</summary>
    Map,

    /// <summary><see cref="Api.Struct"/></summary>
    Struct,
}
