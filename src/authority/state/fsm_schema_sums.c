/* The checksum of the schema at each level, so that checking a snapshot runs no migration (decision 0203).
 * authority_schema_sums_test prints the new line when a migration changes. */
#include "authority/state/fsm_impl.h"

static const char *const schema_sums[] = {
    [1] = "4bafdfa7e0c191a4c6d2ed34f843f19893759b91a6f1f5aa5f53a435e955f65e",
    [2] = "e3de23f014e59ef2f419106cef4a7cb9283888259d37b0964efcf9602b975223",
    [3] = "d3199890b195dc3c4f684de95aef22560a689ccc9a84996da4731c1765c1d79f",
    [4] = "7473d14c2812993f237d0c088c7e0050ca168a318d32e3cbcc89ea041e2a3ae9",
    [5] = "b7b4ddb094a1af0f67b83c2e01a081506637951c73ef6f35e7c127b0eb9db9e8",
    [6] = "cb2f48b11f2d85895f099592bd58b14c636caa09d994274fffc6133751f7ffff",
    [7] = "e7faff73370bbc10ef5cb08c946cd9793e9bf8d7fad8697647054dea5a29bcaa",
    [8] = "e7faff73370bbc10ef5cb08c946cd9793e9bf8d7fad8697647054dea5a29bcaa",
    [9] = "522a1fb0347ec6a553fab44aaaf4223a5a116bc2c9b353ac21669dce11724291",
    [10] = "2f0619f42b26897caa4a7b3132cc7614186bad3c178f599b19261636890837a5",
    [11] = "ab43e2faa2960046573459d792d7392cf671c2b3fcfd1e8accd5a9493a181455",
    [12] = "c56f1a517d25ee77cb0c57db4f0a1928e15bdb7ece1a542195dfc8ee18305daf",
    [13] = "c56f1a517d25ee77cb0c57db4f0a1928e15bdb7ece1a542195dfc8ee18305daf",
    [14] = "c56f1a517d25ee77cb0c57db4f0a1928e15bdb7ece1a542195dfc8ee18305daf",
    [15] = "dbcbd62255951f0af6227e37747232e158014a4097d526fb7acf4ea06e6f73d6",
    [16] = "f0f81ae245bc512da278f7031e9ddcb4ac05fd3a917cb91858ecbdd7f51cfcbd",
    [17] = "9ec0f71f25032843f16ed310970a6a54745c01f893db340a3cc4faea34de0faa",
    [18] = "9a637583ea1b8f703917f393570d6704af3cc5d3492d028f3ea38bab0fa0f554",
    [19] = "997bcc86eb0dd018252f04f45441bdf60161fe3c65bcd4da091411b2427345f8",
    [20] = "b97e637fcb5043047d4d275ccfecfdff9e3a21eed7f3b9505b0a6a36b788efc8",
    [21] = "19488489611d1fd2959c0f4f330f2bc5879b9d4076f6177eee50745fd93e41c3",
    [22] = "822e12eda1532688bd29e122d3309f308034f21e5b20e2c4c5221422fcaae42d",
    [23] = "c7a9fd628acb565881dfc870b954a25ceeed3146829e688ac558740decfa706f",
    [24] = "afef1a32a454daf959c8b7b6f0da809930e06f24396d5b3b1aebc21eed443bd1",
    [25] = "dbd0df0eb6f00cff016eea8714dc42e0be871291ad073742ae5bb0511f07227a",
    [26] = "3262cd28df4e8388213dbe68413dbf05a886b919cf529f8f8aba7974638c2a36",
    [27] = "8566b06140e1e12d2a78fc53f9c968f9048854da77d8995ecd0be8f5ce52cb83",
    [28] = "414569d8aae0562a0dafab297225805f35f22f053cdcb6811326af94a8169dd8",
    [29] = "9952935f21a19b55d15fab1c8def2c5cfb5c933bdeb39e98b29e0082f90541cc",
    [30] = "ae9d1ada62c7739f78e22a85365d3745b93d23d7fd96ed70a3a33c7214c5bf15",
    [31] = "51570df10dbb1d543206da8af0f4f51391327973f989e316eb1b74909a824e68",
    [32] = "1a77acc6beabf3b4bffcbc636cf99208a61c2bb2e4508b189070ace7aeaf49f5",
};

const char *fsm_schema_known_sum(unsigned level)
{
    return level < ARRAY_SIZE(schema_sums) ? schema_sums[level] : NULL;
}
